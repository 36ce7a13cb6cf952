import type { Discovery } from "@mosaik/discovery";
import type { ServiceContext } from "@mosaik/transport";
import { servedSpaces } from "../../client/data-nodes.ts";
import { missingSpaceMs } from "../../config.ts";
import type { OtherSpace } from "../../engine/head.ts";
import type { KeyspaceMember } from "./member.ts";

/**
 * Remembers the other spaces, also while their data nodes have all left the catalog. A client that has just started
 * cannot know of those, and would create a second copy of their collections without a word.
 */
export class MissingSpaces implements Disposable {
  readonly #context: ServiceContext;
  readonly #member: Pick<KeyspaceMember, "space" | "machine">;
  readonly #catalog: Disposable;
  #served: readonly string[] = [];
  /** When each was first missed, in milliseconds since 1970. */
  readonly #sinceMs = new Map<string, number>();

  /** @param changed - called when the catalog has changed. */
  constructor(
    context: ServiceContext,
    discovery: Discovery,
    member: Pick<KeyspaceMember, "space" | "machine">,
    changed: () => void,
  ) {
    this.#context = context;
    this.#member = member;
    const review = (): void => {
      const before = this.#served;
      this.#served = servedSpaces(context, discovery).filter((one) => one !== member.space);
      for (const space of this.#served) this.#sinceMs.delete(space);
      this.#noteMissing(before.map((name) => [name, 0]));
    };
    review();
    this.#catalog = discovery.catalog.subscribe(() => {
      review();
      changed();
    });
  }

  /** The names of those that have data nodes. */
  get served(): readonly string[] {
    return this.#served;
  }

  /** The names of those that have no data node. A space is taken to be retired after a day. */
  list(): string[] {
    this.#noteMissing(this.#member.machine.head.otherSpaces);
    const oldestMs = this.#context.clock.now() - missingSpaceMs;
    return [...this.#sinceMs].filter(([, sinceMs]) => sinceMs >= oldestMs).map(([space]) => space);
  }

  /** All other spaces, which the leader stores so that they outlast a restart of the whole network. */
  known(): OtherSpace[] {
    const names = [...this.#served, ...this.list()].sort();
    return names.map((name) => [name, this.#sinceMs.get(name) ?? 0]);
  }

  [Symbol.dispose](): void {
    this.#catalog[Symbol.dispose]();
  }

  #noteMissing(spaces: readonly OtherSpace[]): void {
    for (const [space, sinceMs] of spaces) {
      if (!this.#served.includes(space) && !this.#sinceMs.has(space))
        this.#sinceMs.set(space, sinceMs || Math.floor(this.#context.clock.now()));
    }
  }
}
