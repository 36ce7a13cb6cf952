import type { Catalog, Discovery } from "@mosaik/discovery";
import { type Digest, digest, MosaikError, type PeerId } from "@mosaik/primitives";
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

  close(): void {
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
