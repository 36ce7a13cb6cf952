import type { Discovery } from "@mosaik/discovery";
import { type Digest, digest, type PeerId } from "@mosaik/primitives";
import { logLimits } from "../event-log/operations/limits.ts";
import type { OtherRecorder } from "../event-log/operations/run-mark.ts";

const offerKind = "stream.recorder";

/** The recorders of each node. */
const recordersOf = new WeakMap<Discovery, Set<OtherRecorders>>();

/** Announces a recorder in the catalog, and finds the others that write the same stream into the same log. */
export class OtherRecorders implements Disposable {
  /** Tells this recorder from such others on its own node. A recorder that replaces another gets its number. */
  readonly slot: number;
  readonly #discovery: Discovery;
  readonly #peer: PeerId;
  readonly #recordsAll: boolean;
  /** The offers of recorders that record all producers, and of those that choose some. */
  readonly #ids: { readonly all: Digest; readonly some: Digest };
  readonly #local: Set<OtherRecorders>;
  readonly #holds: readonly Disposable[];

  constructor(discovery: Discovery, stream: string, log: string, recordsAll: boolean) {
    const idOf = (choice: string) => digest("mosaik/recorder", stream, log, choice);
    const ids = { all: idOf("all"), some: idOf("some") };
    this.#discovery = discovery;
    this.#peer = discovery.catalog.value.me.peer;
    this.#recordsAll = recordsAll;
    this.#ids = ids;
    this.#holds = [
      discovery.offer(offerKind, recordsAll ? ids.all : ids.some),
      discovery.holdSearch(offerKind, ids.all),
      discovery.holdSearch(offerKind, ids.some),
    ];
    this.#local = recordersOf.get(discovery) ?? new Set();
    recordersOf.set(discovery, this.#local);
    const taken = new Set(this.#siblings.map(({ slot }) => slot));
    let slot = 0;
    while (taken.has(slot)) slot++;
    this.slot = slot;
    this.#local.add(this);
    this.list(); // begins the search, so that the answer is there when the first item is
  }

  get #siblings(): OtherRecorders[] {
    return [...this.#local].filter((one) => one !== this && one.#ids.all === this.#ids.all);
  }

  /** Returns `undefined` while the catalog may still lack some of them. */
  list(): OtherRecorder[] | undefined {
    const { all, some } = this.#ids;
    const asking = [all, some].map((id) => this.#discovery.expectsAnswer(offerKind, id));
    if (asking.includes(true)) return undefined;
    const catalog = this.#discovery.catalog.value;
    const offering = (id: Digest) =>
      catalog.offering(offerKind, id).map(({ peer }) => ({ peer, recordsAll: id === all }));
    const siblings = this.#siblings.map((one) => ({
      peer: this.#peer,
      recordsAll: one.#recordsAll,
    }));
    return [...siblings, ...offering(all), ...offering(some)].slice(0, logLimits.otherRecorders);
  }

  [Symbol.dispose](): void {
    this.#local.delete(this);
    for (const hold of this.#holds) hold[Symbol.dispose]();
  }
}
