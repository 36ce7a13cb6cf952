import type { Discovery } from "@mosaik/discovery";
import type { ServiceContext } from "@mosaik/transport";
import { servedSpaces } from "../../client/data-nodes.ts";

/** Tells the other spaces that have data nodes in the catalog from those that are only remembered. */
export class MissingSpaces implements Disposable {
  readonly #space: string;
  readonly #known: () => readonly string[];
  readonly #catalog: Disposable;
  #served: readonly string[] = [];

  /** @param known - returns the names of the spaces that this data node remembers. */
  constructor(
    context: ServiceContext,
    discovery: Discovery,
    space: string,
    known: () => readonly string[],
  ) {
    this.#space = space;
    this.#known = known;
    const review = (): void => {
      this.#served = servedSpaces(context, discovery).filter((one) => one !== space);
    };
    review();
    this.#catalog = discovery.catalog.subscribe(review);
  }

  /** The names of those that have data nodes. */
  get served(): readonly string[] {
    return this.#served;
  }

  /** The names of those that have no data node. A space is missing until an operator retires it. */
  list(): string[] {
    return this.#known().filter((one) => one !== this.#space && !this.#served.includes(one));
  }

  [Symbol.dispose](): void {
    this.#catalog[Symbol.dispose]();
  }
}
