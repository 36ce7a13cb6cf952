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

  /** Removes and returns the first element, if there is one. */
  shift(): Element | undefined {
    const { first } = this;
    if (first !== undefined) this.remove(first);
    return first;
  }

  /** Removes and returns the elements that match, in their order. */
  removeWhere(matches: (element: Element) => boolean): Element[] {
    const removed: Element[] = [];
    for (let element = this.first; element !== undefined; element = element.after)
      if (matches(element)) removed.push(element);
    for (const element of removed) this.remove(element);
    return removed;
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
