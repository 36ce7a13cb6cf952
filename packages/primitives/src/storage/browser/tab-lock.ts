/**
 * Locks for storage adapters in a browser. {@link takeLock} keeps two tabs or workers from opening
 * the same data.
 *
 * @module
 */
import { MosaikError } from "../../error.ts";

/**
 * How long to wait for a lock, in milliseconds. A tab that was closed or reloaded releases its lock a
 * moment later, which can take more than a second on a busy machine.
 */
const lockTimeoutMs = 3_000;

/**
 * Takes a named lock that only one tab or worker of the origin can hold. Resolves with a function
 * that releases it. The browser also releases the lock when the tab or worker is gone.
 *
 * @throws `STORAGE_LOCKED` if another tab or worker holds the lock for longer than three seconds.
 * @example
 * ```ts
 * // not run: needs a browser
 * import { takeLock } from "@mosaik/primitives/storage/browser";
 *
 * const release = await takeLock("my-database");
 * await release();
 * ```
 */
export function takeLock(name: string): Promise<() => Promise<void>> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(lockTimeoutMs);
    const hold = (): Promise<void> =>
      new Promise((letGo) => {
        resolve(async () => {
          letGo();
          await held;
        });
      });
    const held = navigator.locks.request(name, { signal }, hold);
    held.catch((cause: unknown) => reject(signal.aborted ? locked(name, cause) : cause));
  });
}

function locked(name: string, cause: unknown): MosaikError {
  const message = `${name} is already open in this or another tab; close it there first`;
  return new MosaikError("STORAGE_LOCKED", message, { cause });
}
