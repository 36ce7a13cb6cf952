import {
  type Catalog,
  condition,
  type Digest,
  type Discovery,
  digest,
  MosaikError,
  type PeerId,
} from "mosaik/internal/adapters";
import { serversPerNodeMax } from "./config.ts";

const offerKind = "socket.io";

/** The slots that are in use on each node, as the ids of their offers. */
const takenSlots = new WeakMap<Discovery, Set<Digest>>();

/** The id of a server: its node, and its slot among the servers of that node. */
export function serverId(peer: PeerId, slot: number): string {
  return `${peer}-${slot}`;
}

/**
 * The Socket.IO servers on one topic. Each is an offer in the catalog, so there are no heartbeats, and a server is gone
 * at the moment at which discovery removes its node.
 */
export class Servers {
  /** The slot of this server. */
  readonly slot: number;
  /** The other servers, each with the epoch of its node, which changes when the node restarts. */
  others = new Map<string, number>();
  readonly #discovery: Discovery;
  readonly #slotIds: readonly Digest[];
  readonly #ownId: Digest;
  readonly #taken: Set<Digest>;
  readonly #watch: Disposable;
  /** Servers offer this id from their creation on, so that those which start together find each other. */
  readonly #memberId: Digest;
  readonly #membership: Disposable;
  #offer: Disposable | undefined;

  constructor(discovery: Discovery, topic: string, onGone: (server: string) => void) {
    this.#discovery = discovery;
    this.#taken = takenSlots.get(discovery) ?? new Set();
    takenSlots.set(discovery, this.#taken);
    this.#slotIds = Array.from({ length: serversPerNodeMax }, (_, slot) =>
      digest("mosaik/socket.io/1", topic, String(slot)),
    );
    this.slot = this.#slotIds.findIndex((id) => !this.#taken.has(id));
    const ownId = this.#slotIds[this.slot];
    if (ownId === undefined) {
      throw new MosaikError(
        "TOO_LARGE",
        `this node already has ${serversPerNodeMax} Socket.IO servers on the topic "${topic}": call io.close() for those that are no longer used`,
      );
    }
    this.#ownId = ownId;
    this.#memberId = digest("mosaik/socket.io/1", topic, "member");
    this.#membership = discovery.offer(offerKind, this.#memberId);
    this.#taken.add(ownId);
    this.others = this.#find(discovery.catalog.value);
    this.#watch = discovery.catalog.subscribe((catalog) => {
      const before = this.others;
      this.others = this.#find(catalog);
      for (const [server, epoch] of before) if (this.others.get(server) !== epoch) onGone(server);
    });
  }

  /** Makes the other servers count this one, and wait for its answers. */
  announce(): void {
    this.#offer = this.#discovery.offer(offerKind, this.#ownId);
  }

  /**
   * Resolves when the other servers have this node's entry, and so count this server. Gossip alone would take long
   * enough for a client to connect here, and to be missing from their `fetchSockets()`.
   *
   * @throws The first failure to reach a server, after all have been tried.
   */
  async introduce(signal: AbortSignal): Promise<void> {
    const told = new Set<PeerId>();
    const failures: unknown[] = [];
    const tell = async (peer: PeerId): Promise<void> => {
      told.add(peer);
      // The first call may join a session that began before this server was announced.
      await this.#discovery.sync(peer, { signal });
      await this.#discovery.sync(peer, { signal });
    };
    // Each of them may know of further servers.
    while (!signal.aborted) {
      const isKnown = (): boolean => !this.#discovery.expectsAnswer(offerKind, this.#memberId);
      await condition(this.#discovery.catalog, isKnown, { signal });
      const members = this.#discovery.catalog.value.offering(offerKind, this.#memberId);
      const next = members.filter(({ peer }) => !told.has(peer));
      if (next.length === 0) break;
      await Promise.all(next.map(({ peer }) => tell(peer).catch((error) => failures.push(error))));
    }
    if (failures.length > 0) throw failures[0];
  }

  close(): void {
    this.#membership[Symbol.dispose]();
    this.#watch[Symbol.dispose]();
    this.#offer?.[Symbol.dispose]();
    this.#taken.delete(this.#ownId);
    this.others = new Map();
  }

  #find(catalog: Catalog): Map<string, number> {
    const servers = new Map<string, number>();
    for (const [slot, id] of this.#slotIds.entries()) {
      for (const { peer, version } of catalog.offering(offerKind, id))
        servers.set(serverId(peer, slot), version.epoch);
      if (slot !== this.slot && catalog.me.offers.get(offerKind)?.has(id))
        servers.set(serverId(catalog.me.peer, slot), 0);
    }
    return servers;
  }
}
