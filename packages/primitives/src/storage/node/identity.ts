import { stat } from "node:fs/promises";
import { resolve } from "node:path";
import { decodeHex, decodeUtf8, encodeHex, encodeUtf8 } from "../../bytes.ts";
import { isMosaikError, MosaikError } from "../../error.ts";
import { isId } from "../../identity/ids.ts";
import type { StoredIdentity } from "../../identity/keys.ts";
import { ed25519, systemRandom } from "../../system/node.ts";
import type { Directory } from "../directory.ts";
import { openDirectory, unusable } from "./directories.ts";
import { lockFile } from "./directory-lock.ts";

/** How often to check whether the directory was removed, in milliseconds. */
const watchEveryMs = 2_000;

/** The file with the secret key: 64 hexadecimal digits, as `mosaik keygen` writes them. */
const keyName = "node.key";

/** The file with the revocations that the node obeys, one a line. */
const revocationsName = "revocations";

/** Bytes that are read of a file: a node keeps 2,048 revocations of some 300 bytes at most. */
const fileBytesMax = 1024 * 1024;

/**
 * Opens the node identity that is stored in a directory, or creates a new identity there. Only the
 * key file's owner can read it.
 *
 * @param secretKey - The key that the directory must contain, or that a new directory gets.
 * Default: the stored key, or a new random key.
 * @throws `STORAGE_LOCKED` if another node is using the directory.
 * @throws `STORAGE_FAILED` with the detail `identity` if the stored key is unreadable or differs
 * from `secretKey`, or with the detail `unusable` if the directory cannot hold data.
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { openIdentity } from "@mosaik/primitives/storage/node";
 *
 * const identity = await openIdentity(join(tmpdir(), "node"));
 * console.log(identity.secretKey.byteLength); // 32
 * await identity.close();
 * ```
 */
export async function openIdentity(path: string, secretKey?: Uint8Array): Promise<StoredIdentity> {
  const directory = await openDirectory(path);
  try {
    const stored = await readKey(directory, path);
    if (stored && secretKey) checkSame(path, stored, secretKey);
    const key = stored ?? (await writeKey(directory, secretKey));
    let keeping: Promise<unknown> = Promise.resolve();
    const { removed, stop } = await watchRemoval(resolve(path));
    const close = async (): Promise<void> => {
      stop();
      await keeping;
      return directory.close();
    };
    const revocations = (await readFile(directory, revocationsName)) ?? "";
    return {
      secretKey: key,
      removed,
      close,
      revocations: revocations.split("\n").filter((line) => line !== ""),
      keepRevocations: (texts) => {
        const written = keeping.then(() => {
          return writeFile(directory, revocationsName, texts.map((text) => `${text}\n`).join(""));
        });
        keeping = written.catch(() => {}); // its caller gets the error
        return written;
      },
    };
  } catch (cause) {
    await directory.close();
    throw isMosaikError(cause) ? cause : unusable(path, cause);
  }
}

/** Watches whether the directory still has the lock file with which it was opened. */
async function watchRemoval(path: string) {
  const createdAt = async (): Promise<bigint | undefined> => {
    const found = stat(lockFile(path), { bigint: true });
    return found.then(({ birthtimeNs }) => birthtimeNs, ifMissing);
  };
  const original = await createdAt();
  const { promise: removed, resolve } = Promise.withResolvers<MosaikError>();
  const timer = setInterval(async () => {
    const now = await createdAt().catch(() => original); // a disk that fails is reported by its writer
    if (now === original) return;
    clearInterval(timer);
    const message =
      `the data folder ${path} was ${now === undefined ? "removed" : "replaced"} while this node runs: ` +
      "what the node stores is lost when it stops; save groups without other members with " +
      "mosaik groups backup GROUP FILE, then restart the node";
    resolve(new MosaikError("STORAGE_FAILED", message, { detail: "removed" }));
  }, watchEveryMs).unref();
  return { removed, stop: () => clearInterval(timer) };
}

function ifMissing(cause: unknown): undefined {
  const { code } = cause as NodeJS.ErrnoException; // read as unknown
  if (code !== "ENOENT" && code !== "ENOTDIR") throw cause;
}

async function readKey(directory: Directory, path: string): Promise<Uint8Array | undefined> {
  const text = (await readFile(directory, keyName))?.trim();
  if (text === undefined) return undefined;
  if (isId(text)) return decodeHex(text);
  const message =
    `${path}/${keyName} is not a node key: expected 64 hexadecimal digits; restore the file from a ` +
    "backup, or delete the whole directory to start as a new node";
  throw new MosaikError("STORAGE_FAILED", message, { detail: "identity" });
}

async function writeKey(
  directory: Directory,
  secretKey: Uint8Array = systemRandom.bytes(32),
): Promise<Uint8Array> {
  await writeFile(directory, keyName, `${encodeHex(secretKey)}\n`);
  return secretKey;
}

/** The text of a file; `undefined` if it does not exist. */
async function readFile(directory: Directory, name: string): Promise<string | undefined> {
  if (!(await directory.list()).includes(name)) return undefined;
  const file = await directory.open(name, "buffered");
  try {
    return decodeUtf8(await file.read(0, fileBytesMax));
  } finally {
    await file.close();
  }
}

/** Writes a file that exists completely or not at all after a crash. */
async function writeFile(directory: Directory, name: string, text: string): Promise<void> {
  const draft = `${name}.new`;
  const file = await directory.open(draft, "buffered");
  try {
    await file.truncate(0);
    await file.write(0, encodeUtf8(text));
    await file.sync();
  } finally {
    await file.close();
  }
  await directory.rename(draft, name);
  await directory.sync();
}

function checkSame(path: string, stored: Uint8Array, given: Uint8Array): void {
  const [owner, other] = [stored, given].map((key) => ed25519.identity(key).peer);
  if (owner === other) return;
  const message =
    `${path} belongs to node ${owner}, but the given secret key is that of node ${other}; leave ` +
    "the key out, or use another directory";
  throw new MosaikError("STORAGE_FAILED", message, { detail: "identity" });
}
