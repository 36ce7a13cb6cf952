/**
 * {@link browserIdentity} stores the key of a node in the browser, so that a page keeps its peer id after a reload.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { checkOptions, type OptionNames, sleep } from "@mosaik/primitives/internal";
import { systemClock as clock } from "@mosaik/primitives/system";
import { type DBSchema, type IDBPDatabase, openDB } from "idb";

/** Options of {@link browserIdentity}. */
export interface BrowserIdentityOptions {
  /**
   * The name of the identity. Use different names for different applications on one origin.
   * Default: `default`.
   */
  readonly name?: string;
  /**
   * What to do if another page of the origin is using the identity. `fresh` returns a temporary
   * identity that is not stored, and `refuse` throws `STORAGE_LOCKED`. Default: `fresh`.
   */
  readonly whenTaken?: "fresh" | "refuse";
}

const optionNames: OptionNames<BrowserIdentityOptions> = { name: true, whenTaken: true };

/** An identity that this page holds until it releases the identity or is closed. */
export interface BrowserIdentity extends Disposable {
  /** The key to pass as the `secretKey` option of the node. */
  readonly secretKey: Uint8Array;
  /**
   * True if this is the stored identity, which stays the same after a reload. False if it is
   * temporary.
   */
  readonly kept: boolean;
  /** Releases the identity for other pages. Close the node first. Calling it again does nothing. */
  release(): void;
}

/**
 * Loads or creates an identity in IndexedDB, so that a page keeps its peer id after a reload. Two
 * nodes must never share an identity, so only one page at a time can hold it. A second tab gets a
 * temporary identity or an error, depending on `whenTaken`.
 *
 * The stored key is encrypted with a key that scripts cannot export. **Every script on the origin
 * can still obtain the secret key**, because libp2p needs its bytes to sign. Browsers may delete an
 * origin's storage unless it has called `navigator.storage.persist()`.
 *
 * @throws `STORAGE_LOCKED` if another page holds the identity and `whenTaken` is `refuse`.
 * @throws `STORAGE_FAILED` if the page has no storage, or is served neither over HTTPS nor from
 * this machine.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 * import { browserIdentity } from "@mosaik/transport/browser";
 *
 * const identity = await browserIdentity();
 * const { secretKey } = identity;
 * const transport = libp2pTransport();
 * const services = { diagnostics: diagnostics() };
 * const node = await composeNode({ network: "weather", secretKey, transport, services });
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

/**
 * How long to wait for the lock, in milliseconds. After a reload, the previous page still holds it
 * for a moment.
 */
const lockTimeoutMs = 500;
const retryMs = 50;

const held = (secretKey: Uint8Array, kept: boolean, release: () => void): BrowserIdentity => ({
  secretKey,
  kept,
  release,
  [Symbol.dispose]: release,
});

const randomKey = (): Uint8Array => crypto.getRandomValues(new Uint8Array(32));

/**
 * Acquires a lock of the origin, and returns a function that releases it. Returns `undefined` if
 * another page holds the lock.
 */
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

interface WrappedKey {
  readonly wrapping: CryptoKey;
  readonly iv: Uint8Array<ArrayBuffer>;
  readonly wrapped: ArrayBuffer;
}

interface IdentityDatabase extends DBSchema {
  identities: { key: string; value: WrappedKey };
}

async function stored(name: string): Promise<Uint8Array> {
  const database = await openDB<IdentityDatabase>("mosaik/identity", 1, {
    upgrade: (made) => void made.createObjectStore("identities"),
  });
  try {
    const kept = await database.get("identities", name);
    return kept === undefined ? await keepNew(database, name) : await unwrap(kept);
  } finally {
    database.close();
  }
}

async function unwrap({ wrapping, iv, wrapped }: WrappedKey): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.decrypt({ name: "AES-GCM", iv }, wrapping, wrapped));
}

async function keepNew(
  database: IDBPDatabase<IdentityDatabase>,
  name: string,
): Promise<Uint8Array> {
  const secretKey = new Uint8Array(randomKey());
  const algorithm = { name: "AES-GCM", length: 256 };
  const wrapping = await crypto.subtle.generateKey(algorithm, false, ["encrypt", "decrypt"]);
  const iv = crypto.getRandomValues(new Uint8Array(12));
  const wrapped = await crypto.subtle.encrypt({ name: "AES-GCM", iv }, wrapping, secretKey);
  await database.put("identities", { wrapping, iv, wrapped }, name);
  return secretKey;
}
