import type { Clock, Logger, PeerId } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import { bootstrapLimits } from "./config.ts";
import type { Catalog } from "./discovery.ts";

/**
 * Stores the addresses of a node's peers, so that the node finds its network again after a restart.
 */
export interface AddressBook {
  /**
   * Returns the addresses that were last saved, as one list per peer. The result is empty if
   * nothing was saved or the storage cannot be read.
   */
  load(): Promise<readonly (readonly string[])[]>;
  /** Replaces the stored addresses. */
  save(peers: readonly (readonly string[])[]): Promise<void>;
}

/**
 * Saves the addresses of some peers whenever they change. A node without peers leaves the stored
 * addresses alone.
 */
export class PeerMemory {
  readonly #book: AddressBook;
  readonly #catalog: () => Catalog;
  readonly #lost: () => readonly (readonly string[])[];
  readonly #log: Logger;
  readonly #stop: () => void;
  readonly #chosen = new Map<PeerId, string>();
  #saved = "";
  #saving: Promise<void> = Promise.resolve();

  constructor(
    book: AddressBook,
    init: {
      clock: Clock;
      log: Logger;
      catalog: () => Catalog;
      lost: () => readonly (readonly string[])[];
    },
  ) {
    this.#book = book;
    this.#catalog = init.catalog;
    this.#lost = init.lost;
    this.#log = init.log;
    this.#stop = every(init.clock, bootstrapLimits.rememberMs, () => this.#look());
  }

  /** Saves any changes that have not been saved yet. */
  async close(): Promise<void> {
    this.#stop();
    this.#look();
    await this.#saving;
  }

  #look(): void {
    const { peers } = this.#catalog();
    if (peers.size === 0) return;
    for (const peer of this.#chosen.keys()) if (!peers.has(peer)) this.#chosen.delete(peer);
    for (const { peer, addresses } of peers.values()) {
      const isWanted = this.#chosen.has(peer) || this.#chosen.size < bootstrapLimits.rememberedMax;
      if (isWanted && addresses.length > 0) this.#chosen.set(peer, addresses.join(" "));
    }
    // Lost peers come last, because a node that starts alone dials only the first few at once.
    const lost = this.#lost().map((addresses) => addresses.join(" "));
    const now = [...new Set([...this.#chosen.values(), ...lost.sort()])];
    if (now.length === 0 || now.join("\n") === this.#saved) return;
    this.#saved = now.join("\n");
    const save = () => this.#book.save(now.map((addresses) => addresses.split(" ")));
    this.#saving = this.#saving.then(save).catch((error: unknown) => {
      this.#log.warn(
        "cannot store the addresses of peers: after a restart, this node needs a seed",
        {
          error,
        },
      );
    });
  }
}
