import type {
  Catalog,
  ClockStatus,
  DepartureReason,
  DiscoveryEvent,
  DuplicateNode,
  PeerEntry,
  PeerInfo,
} from "@mosaik/discovery";
import { type Digest, type PeerId, type Random, WatchSource } from "@mosaik/primitives";
import { EventStream, sample } from "@mosaik/primitives/internal";
import type { World } from "@mosaik/testing";
import type { Network } from "./network.ts";
import type { Process } from "./process.ts";

/** Longest time until a crashed process is removed from the catalogs, ms. */
const crashNoticeMs = 8_000;
/** Interval between attempts to reach a seed or to deliver an entry, ms. */
const retryMs = 400;
/** Longest time until a process without other seeds, such as the first seed, is discovered, ms. */
const discoveredMs = 3_000;

/** Options of the simulated gossip. */
export interface GossipInit {
  readonly world: World;
  readonly network: Network;
  /** Longest delay of an entry to another node, ms. */
  readonly lateMs: number;
}

/** The seeds of a process. */
export interface SeedAccess {
  /** The seeds; the process itself may be one. A clone that replaces its original is reached instead. */
  readonly seeds: readonly PeerId[];
  /** Time until the first attempt to reach one, ms. */
  readonly lateMs: number;
}

/**
 * Simulated gossip of catalog entries. A process first exchanges its whole catalog with a seed.
 * After that, entries of all other processes arrive one by one, late and in any order.
 */
export class Gossip {
  readonly #init: GossipInit;
  readonly #random: Random;
  readonly #views = new Set<View>();

  constructor(init: GossipInit) {
    this.#init = init;
    this.#random = init.world.random("gossip");
  }

  /** Adds a process that was started. */
  enter(process: Process, { seeds, lateMs }: SeedAccess): View {
    const view = new View(process, () => this.#spread(view));
    this.#views.add(view);
    const others = seeds.filter((peer) => peer !== process.context.peer);
    if (others.length === 0) process.clock.soon(() => this.#join(view, discoveredMs));
    else process.clock.after(lateMs, () => this.#connect(view, others));
    return view;
  }

  /**
   * Removes a process that has ended. Others learn of it soon after a graceful shutdown, and late
   * after a crash.
   */
  leave(view: View, isGraceful: boolean): void {
    this.#views.delete(view);
    for (const other of this.#views) {
      const waitMs = this.#random.next() * (isGraceful ? 100 : crashNoticeMs);
      const reason = isGraceful ? "left" : "unreachable";
      other.process.clock.after(waitMs, () => other.forget(view, reason));
    }
  }

  /** Tries seeds until one is reachable. */
  #connect(view: View, seeds: readonly PeerId[]): void {
    const { network } = this.#init;
    const own = view.process.number;
    const reachable = [...this.#views].filter(
      ({ process: { number, context } }) =>
        seeds.includes(context.peer) && !network.isCut(own, number) && !network.isCut(number, own),
    );
    const [seed] = sample(this.#random, reachable, 1);
    if (view.joined.value) return;
    const { clock } = view.process;
    if (!seed) return void clock.after(retryMs, () => this.#connect(view, seeds));
    clock.after(3 * network.delayMs, () => {
      seed.process.deliver(() => {
        view.exchange(seed);
        seed.exchange(view);
        this.#join(seed);
      });
      this.#join(view);
    });
  }

  /**
   * Connects a process to the network: entries pass to and from it from now on. The first ones are
   * delayed by up to `discoveredMs`.
   */
  #join(view: View, discoveredMs = 0): void {
    if (view.joined.value || !view.process.isAlive) return;
    view.joined.set(true);
    for (const other of this.#views) {
      if (other === view || !other.joined.value) continue;
      const waitMs = this.#random.next() * discoveredMs;
      this.#send(other, view, waitMs);
      this.#send(view, other, waitMs);
    }
  }

  #spread(view: View): void {
    if (!view.joined.value) return;
    for (const other of this.#views) {
      if (other !== view && other.joined.value) this.#send(view, other);
    }
  }

  /** Sends the entry of one process to another. */
  #send(from: View, to: View, waitMs = 0): void {
    const { world, lateMs } = this.#init;
    world.clock().after(waitMs + this.#random.next() * lateMs, () => this.#arrive(from, to));
  }

  #arrive(from: View, to: View): void {
    const { world, network } = this.#init;
    if (!from.process.isAlive || !to.process.isAlive) return;
    if (network.isCut(from.process.number, to.process.number)) {
      world.clock().after(retryMs, () => this.#arrive(from, to));
    } else to.process.deliver(() => to.receive(from, from.entry));
  }
}

interface Known {
  readonly view: View;
  readonly entry: PeerEntry;
}

/** The catalog of one process. */
export class View {
  readonly process: Process;
  readonly catalog: WatchSource<Catalog>;
  /** Another process with its identity: a clone, or one on the same disk. */
  readonly duplicate = new WatchSource<DuplicateNode | undefined>(undefined);
  #twin: View | undefined;
  #epoch = 0;
  /** True once it is connected to the network. */
  readonly joined = new WatchSource(false);
  readonly clock: ClockStatus;
  readonly #changed: () => void;
  readonly #offers = new Map<string, Set<Digest>>();
  readonly #known = new Map<PeerId, Known>();
  readonly #events = new Set<EventStream<DiscoveryEvent>>();
  #sequence = 0;
  #isAnnouncing = false;

  constructor(process: Process, changed: () => void) {
    this.process = process;
    this.#changed = changed;
    this.clock = {
      aheadMs: undefined,
      compared: 0,
      differing: new Map(),
      get wallMs() {
        return process.clock.now();
      },
    };
    this.catalog = new WatchSource(this.#catalogNow());
  }

  offer(kind: string, id: Digest): Disposable {
    const ids = this.#offers.get(kind) ?? new Set();
    this.#offers.set(kind, ids.add(id));
    this.#announce();
    return {
      [Symbol.dispose]: () => {
        if (ids.delete(id)) this.#announce();
      },
    };
  }

  /** Merges the entry of another process. */
  receive(view: View, entry: PeerEntry): void {
    this.#merge({ view, entry });
    this.catalog.set(this.#catalogNow());
  }

  /** Merges the whole catalog of another process. */
  exchange(other: View): void {
    for (const known of other.#known.values()) this.#merge(known);
    this.receive(other, other.entry);
  }

  info(peer: PeerId): PeerInfo | undefined {
    const entry = this.catalog.value.peers.get(peer);
    return entry && { ...entry, rttMs: undefined };
  }

  /** Entries have all offers here. */
  isAsking(): boolean {
    return false;
  }

  holdSearch(): Disposable {
    return { [Symbol.dispose]() {} };
  }

  holdEntries(): Disposable {
    return this.holdSearch();
  }

  askOnce(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  events({ signal }: { readonly signal?: AbortSignal } = {}): AsyncIterable<DiscoveryEvent> {
    const events = new EventStream<DiscoveryEvent>({
      backlogMax: 1_000,
      lagged: (missed) => ({ kind: "lagged", missed }),
      onEnd: (stream) => this.#events.delete(stream),
      signal,
    });
    this.#events.add(events);
    return events;
  }

  /** Removes a process that has ended. */
  forget(view: View, reason: DepartureReason): void {
    const { peer } = view.process;
    if (view === this.#twin) {
      this.duplicate.set(undefined);
      this.#epoch = view.process.epoch + 0.5; // newer than the twin, older than any later start
      this.#announce();
    }
    const known = this.#known.get(peer);
    if (known?.view !== view) return; // it was restarted meanwhile
    this.#known.delete(peer);
    for (const events of this.#events)
      events.push({ kind: "departed", entry: known.entry, reason });
    this.catalog.set(this.#catalogNow());
  }

  /** Its own entry. */
  get entry(): PeerEntry {
    const { peer, context, epoch } = this.process;
    return {
      peer,
      networkId: context.networkId,
      version: { epoch: Math.max(epoch, this.#epoch), sequence: this.#sequence },
      at: new Date(0),
      addresses: [],
      tags: new Set(context.tags),
      offers: new Map([...this.#offers].map(([kind, ids]) => [kind, new Set(ids)])),
      tickets: [],
    };
  }

  #merge(known: Known): void {
    const { peer, version } = known.entry;
    if (peer === this.process.peer) return this.#meet(known.view);
    const before = this.#known.get(peer)?.entry.version;
    const isOld =
      before !== undefined &&
      (version.epoch < before.epoch ||
        (version.epoch === before.epoch && version.sequence < before.sequence));
    if (isOld) return;
    this.#known.set(peer, known);
    if (before !== undefined) return;
    for (const events of this.#events) events.push({ kind: "discovered", entry: known.entry });
  }

  /** Notices another process with its identity. */
  #meet(view: View): void {
    if (view === this || !view.process.isAlive) return;
    this.#twin = view;
    const [addresses, otherAddresses] = [this, view].map(({ process }) => [process.address]);
    const otherOffers = new Map([["group.member", "many" as const]]); // every twin joins the group
    if (addresses && otherAddresses) this.duplicate.set({ addresses, otherAddresses, otherOffers });
  }

  #announce(): void {
    this.#sequence++;
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    this.process.clock.soon(() => {
      this.#isAnnouncing = false;
      this.#changed();
    });
  }

  #catalogNow(): Catalog {
    const peers = new Map([...this.#known].map(([peer, { entry }]) => [peer, entry]));
    return {
      peers,
      me: this.entry,
      offering: (kind, id) => [...peers.values()].filter(({ offers }) => offers.get(kind)?.has(id)),
      noteOf: ({ notes }, kind, id) => notes?.get(kind)?.get(id),
    };
  }
}
