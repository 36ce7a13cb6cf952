/// <reference path="./bittorrent-dht.d.ts" />
import { createCipheriv, createDecipheriv, createHash } from "node:crypto";
import { encodeId, type Logger, peerId, type Timer } from "@mosaik/primitives";
import { decodeUtf8, deriveKey, encodeUtf8, readVariable } from "@mosaik/primitives/internal";
import { ed25519, systemClock, systemRandom } from "@mosaik/primitives/system";
import type { NodeHandle } from "@mosaik/transport";
import type DHT from "bittorrent-dht";

/**
 * The number of DHT records per network. Each record holds the addresses of one node, which gives
 * enough seeds for a network of any size.
 */
const slots = 8;
/** The pauses between lookups: first while no peer is connected, and then while connected. */
const aloneMs = 5_000;
const connectedMs = 300_000;
/**
 * The age at which a node renews its record, and the age at which others may replace it. The DHT
 * forgets records after two hours.
 */
const renewMs = 900_000;
const staleMs = 3_600_000;
/**
 * The maximum size of the addresses in a record. The DHT accepts less than 1,000 bytes for the
 * whole record.
 */
const addressBytesMax = 700;

interface RendezvousEntry {
  readonly peer: string;
  readonly at: number;
  readonly addresses: readonly string[];
}

interface RendezvousSlot {
  readonly salt: Buffer;
  readonly entry: RendezvousEntry | undefined;
  readonly seq: number;
}

/**
 * Finds the nodes of a network through the public BitTorrent DHT (BEP 44), and lets them find this
 * node. The location, signature and encryption of the records are derived from the network's
 * secret, so nobody can find, read or write them without it.
 */
export class Rendezvous {
  readonly #node: NodeHandle;
  readonly #log: Logger;
  readonly #dht: DHT;
  readonly #writer;
  readonly #key: Uint8Array;
  #timer: Timer | undefined;
  #isClosed = false;

  private constructor(dht: DHT, init: { node: NodeHandle; secret: string; log: Logger }) {
    const secret = encodeUtf8(`${init.secret} ${init.node.network}`);
    this.#node = init.node;
    this.#log = init.log;
    this.#dht = dht;
    this.#writer = ed25519.identity(deriveKey(secret, "mosaik/rendezvous/writer/1"));
    this.#key = deriveKey(secret, "mosaik/rendezvous/record/1");
    dht.on("error", (error) => init.log.warn("the DHT failed", { error }));
    void this.#look();
  }

  /**
   * Starts the rendezvous.
   *
   * @throws `TypeError` if the package `bittorrent-dht` is not installed.
   */
  static async open(init: { node: NodeHandle; secret: string; log: Logger }): Promise<Rendezvous> {
    const Dht = await loadDht();
    const bootstrap = readVariable(process.env, "MOSAIK_DHT")?.split(/\s*,\s*/);
    const verify = (signature: Uint8Array, bytes: Uint8Array, publicKey: Uint8Array): boolean =>
      ed25519.verify(peerId(publicKey), bytes, signature);
    return new Rendezvous(new Dht({ verify, ...(bootstrap && { bootstrap }) }), init);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await new Promise<void>((resolve) => this.#dht.destroy(resolve));
  }

  async #look(): Promise<void> {
    try {
      const found = await Promise.all(Array.from({ length: slots }, (_, at) => this.#read(at)));
      if (!this.#isClosed) await this.#publish(found);
      await Promise.all(found.map(({ entry }) => this.#connect(entry)));
    } catch (error) {
      if (!this.#isClosed) this.#log.info("no answer of the DHT yet", { error });
    }
    if (this.#isClosed) return;
    const pauseMs = this.#node.connections.value.size === 0 ? aloneMs : connectedMs;
    this.#timer = systemClock.after(pauseMs, () => void this.#look());
  }

  async #connect(entry: RendezvousEntry | undefined): Promise<void> {
    const isKnown = entry?.peer === this.#node.peer || this.#node.connections.value.size > 0;
    for (const address of isKnown ? [] : (entry?.addresses ?? [])) {
      if (this.#isClosed) return;
      try {
        await this.#node.connect(address);
        return;
      } catch (error) {
        this.#log.debug("an address from the DHT does not answer", { address, error });
      }
    }
  }

  /** Writes this node's addresses to its own record, or to a free record. */
  async #publish(found: readonly RendezvousSlot[]): Promise<void> {
    const now = systemClock.now();
    const addresses = fitting(this.#node.addresses);
    const own = found.find(({ entry }) => entry?.peer === this.#node.peer);
    const isSame = own?.entry?.addresses.join() === addresses.join();
    if (addresses.length === 0 || (isSame && now - (own?.entry?.at ?? 0) < renewMs)) return;
    const free = found.filter(({ entry }) => entry === undefined || now - entry.at > staleMs);
    const slot = own ?? free[Math.floor(systemRandom.next() * free.length)];
    if (slot === undefined) return; // All records are taken, so there are enough seeds.
    const v = this.#encrypt({ peer: this.#node.peer, at: now, addresses }, slot.salt);
    const seq = Math.max(slot.seq + 1, Math.floor(now / 1_000));
    const k = Buffer.from(encodeId(this.#writer.peer));
    const sign = (bytes: Uint8Array): Buffer => Buffer.from(this.#writer.sign(bytes));
    await new Promise<void>((resolve, reject) => {
      const item = { k, v, seq, salt: slot.salt, sign };
      this.#dht.put(item, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  async #read(at: number): Promise<RendezvousSlot> {
    const salt = Buffer.from(`mosaik ${at}`);
    const place = createHash("sha1").update(encodeId(this.#writer.peer)).update(salt).digest();
    return new Promise((resolve, reject) => {
      this.#dht.get(place, { salt, cache: false }, (error, item) => {
        if (error !== null) return reject(error);
        resolve({
          salt,
          seq: item?.seq ?? 0,
          entry: item === null ? undefined : this.#decrypt(item.v, salt),
        });
      });
    });
  }

  #encrypt(entry: RendezvousEntry, salt: Buffer): Buffer {
    const nonce = systemRandom.bytes(12);
    const cipher = createCipheriv("aes-256-gcm", this.#key, nonce).setAAD(salt);
    const bytes = Buffer.concat([cipher.update(JSON.stringify(entry), "utf8"), cipher.final()]);
    return Buffer.concat([nonce, cipher.getAuthTag(), bytes]);
  }

  /** Decrypts a record. Returns `undefined` if it was not written by a node with the secret. */
  #decrypt(record: Uint8Array, salt: Buffer): RendezvousEntry | undefined {
    try {
      const [nonce, tag] = [record.subarray(0, 12), record.subarray(12, 28)];
      const cipher = createDecipheriv("aes-256-gcm", this.#key, nonce, { authTagLength: 16 });
      cipher.setAAD(salt).setAuthTag(tag);
      return JSON.parse(
        decodeUtf8(Buffer.concat([cipher.update(record.subarray(28)), cipher.final()])),
      );
    } catch {
      return undefined;
    }
  }
}

/** The first addresses, as many as fit into a record. */
function fitting(addresses: readonly string[]): readonly string[] {
  let bytes = 0;
  return addresses.filter((address) => {
    bytes += address.length + 3;
    return bytes <= addressBytesMax;
  });
}

/** Loads the optional package `bittorrent-dht`. */
async function loadDht(): Promise<typeof DHT> {
  try {
    // Without the comment, Next.js and webpack fail to build every application that lacks the package.
    return (await import(/* webpackIgnore: true */ "bittorrent-dht")).default;
  } catch (cause) {
    const message = 'seeds: "dht" needs the package bittorrent-dht: npm install bittorrent-dht';
    throw new TypeError(message, { cause });
  }
}
