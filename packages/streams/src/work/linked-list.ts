/** An element of a {@link LinkedList}. It can be in one list at a time. */
export interface Linked<Element> {
  before: Element | undefined;
  after: Element | undefined;
}

/** A doubly linked list whose elements hold the links, so that any of them is removed in constant time. */
export class LinkedList<Element extends Linked<Element>> {
  first: Element | undefined;
  #last: Element | undefined;

  append(element: Element): void {
    this.#insert(element, this.#last, undefined);
  }

  prepend(element: Element): void {
    this.#insert(element, undefined, this.first);
  }

  remove(element: Element): void {
    const { before, after } = element;
    if (before === undefined) this.first = after;
    else before.after = after;
    if (after === undefined) this.#last = before;
    else after.before = before;
    element.before = undefined;
    element.after = undefined;
  }

  #insert(element: Element, before: Element | undefined, after: Element | undefined): void {
    element.before = before;
    element.after = after;
    if (before === undefined) this.first = element;
    else before.after = element;
    if (after === undefined) this.#last = element;
    else after.before = element;
  }
}
