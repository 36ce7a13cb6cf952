import { checkOptions, MosaikError, type OptionNames, sleep } from "@mosaik/primitives";
import { systemClock as clock } from "@mosaik/primitives/system";
import { type DBSchema, type IDBPDatabase, openDB } from "idb";

/** Options of {@link browserIdentity}. */
export interface BrowserIdentityOptions {
  /** The name of the identity, for several applications of one origin. Default: `default`. */
  readonly name?: string;
  /**
   * The behaviour while another page of the origin uses the identity: use a `fresh` one that is not
   * stored, or `refuse` with `STORAGE_LOCKED`. Default: `fresh`.
   */
  readonly whenTaken?: "fresh" | "refuse";
}

const optionNames: OptionNames<BrowserIdentityOptions> = { name: true, whenTaken: true };

/** The identity of a page, until it is released or the page is closed. */
export interface BrowserIdentity extends Disposable {
  /** For `composeNode({ secretKey })`. */
  readonly secretKey: Uint8Array;
  /** True for the stored identity of the origin, which is the same after a reload. */
  readonly kept: boolean;
  /** Releases the identity for other pages. Close the node first. Idempotent. */
  release(): void;
}

/**
 * The identity of the pages of an origin, stored in IndexedDB. One page at a time uses it, by
 * `navigator.locks`: two nodes must not have the same identity, so a second tab gets a fresh one, or is
 * refused.
 *
 * The stored key is encrypted by one that scripts cannot export. **Every script of the origin can still
 * get the key**, as libp2p signs with its bytes. Browsers may delete the storage of an origin unless it
 * called `navigator.storage.persist()`.
 *
 * @throws `STORAGE_LOCKED`, or with `STORAGE_FAILED` where the page has no
 * storage, or is neither of https nor of this machine.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { composeNode } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 * import { browserIdentity } from "@mosaik/transport/browser";
 *
 * using identity = await browserIdentity();
 * const { secretKey } = identity;
 * const transport = libp2pTransport();
 * await using node = await composeNode({ network: "weather", secretKey, transport, services: {} });
 * console.log(node.peer, identity.kept); // the same after a reload
 * ```
 */
export async function browserIdentity(
  options: BrowserIdentityOptions = {},
): Promise<BrowserIdentity> {
  checkOptions("browserIdentity()", options, optionNames);
  const { name = "default", whenTaken = "fresh" } = options;
  if (!globalThis.isSecureContext || !navigator.locks) {
    throw new MosaikError(
      "STORAGE_FAILED",
      "identities are stored for pages of https only: serve the page over https",
    );
  }
  const release = await hold(`mosaik/identity/${name}`);
  if (release === undefined) {
    if (whenTaken === "fresh") return held(randomKey(), false, () => {});
    throw new MosaikError(
      "STORAGE_LOCKED",
      "another page of this origin uses the identity: close it first",
    );
  }
  try {
    return held(await stored(name), true, release);
  } catch (cause) {
    release();
    const message =
      "the identity cannot be read or stored: check the storage permission of the page";
    throw new MosaikError("STORAGE_FAILED", message, { cause });
  }
}

/** Milliseconds to wait for the lock: after a reload, the former page still has it for a moment. */
const lockTimeoutMs = 500;
const retryMs = 50;

const held = (secretKey: Uint8Array, kept: boolean, release: () => void): BrowserIdentity => ({
  ...{ secretKey, kept, release },
  [Symbol.dispose]: release,
});

const randomKey = (): Uint8Array => crypto.getRandomValues(new Uint8Array(32));

/** Acquires a lock of the origin. Returns its release; `undefined` where another page has the lock. */
async function hold(name: string): Promise<(() => void) | undefined> {
  const endsAt = clock.monotonic() + lockTimeoutMs;
  for (;;) {
    const isLast = clock.monotonic() >= endsAt;
    const release = await holdIfFree(name);
    if (release !== undefined || isLast) return release;
    await sleep(clock, retryMs);
  }
}

function holdIfFree(name: string): Promise<(() => void) | undefined> {
  return new Promise((resolve, reject) => {
    const granted = async (lock: Lock | null): Promise<void> => {
      if (lock === null) resolve(undefined);
      else await new Promise<void>((release) => resolve(() => release()));
    };
    navigator.locks.request(name, { ifAvailable: true }, granted).catch(reject);
  });
}

interface Kept {
  readonly wrapping: CryptoKey;
  readonly iv: Uint8Array<ArrayBuffer>;
  readonly wrapped: ArrayBuffer;
}

interface Schema extends DBSchema {
  identities: { key: string; value: Kept };
}

async function stored(name: string): Promise<Uint8Array> {
  const database = await openDB<Schema>("mosaik/identity", 1, {
    upgrade: (made) => void made.createObjectStore("identities"),
  });
  try {
    const kept = await database.get("identities", name);
    return kept === undefined ? await keepNew(database, name) : await unwrap(kept);
  } finally {
    database.close();
  }
}

async function unwrap({ wrapping, iv, wrapped }: Kept): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.decrypt({ name: "AES-GCM", iv }, wrapping, wrapped));
}

async function keepNew(database: IDBPDatabase<Schema>, name: string): Promise<Uint8Array> {
  const secretKey = new Uint8Array(randomKey());
  const algorithm = { name: "AES-GCM", length: 256 };
  const wrapping = await crypto.subtle.generateKey(algorithm, false, ["encrypt", "decrypt"]);
  const iv = crypto.getRandomValues(new Uint8Array(12));
  const wrapped = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, wrapping, secretKey);
  await database.put("identities", { wrapping, iv, wrapped }, name);
  return secretKey;
}
