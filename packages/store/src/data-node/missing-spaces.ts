import type { Discovery } from "@mosaik/discovery";
import type { ServiceContext } from "@mosaik/transport";
import { servedSpaces } from "../client/data-nodes.ts";
import { missingSpaceMs } from "../config.ts";

/**
 * Remembers the spaces whose data nodes have all left the catalog. A client that has just started cannot know of them,
 * and would create a second copy of their collections without a word.
 */
export class MissingSpaces implements Disposable {
  readonly #context: ServiceContext;
  readonly #catalog: Disposable;
  #served: readonly string[] = [];
  /** When each went missing, on the monotonic clock. */
  readonly #sinceMs = new Map<string, number>();

  constructor(context: ServiceContext, discovery: Discovery) {
    this.#context = context;
    const review = (): void => {
      const served = servedSpaces(context, discovery);
      for (const space of this.#served) this.#sinceMs.set(space, context.clock.monotonic());
      for (const space of served) this.#sinceMs.delete(space);
      this.#served = served;
    };
    this.#catalog = discovery.catalog.subscribe(review);
    review();
  }

  /** Their names. A space is taken to be retired after a day. */
  list(): string[] {
    for (const [space, sinceMs] of this.#sinceMs)
      if (this.#context.clock.monotonic() - sinceMs > missingSpaceMs) this.#sinceMs.delete(space);
    return [...this.#sinceMs.keys()];
  }

  [Symbol.dispose](): void {
    this.#catalog[Symbol.dispose]();
  }
}
