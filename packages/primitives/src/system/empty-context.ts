import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import type { Detach } from "../async/detached.ts";
import { MosaikError } from "../error.ts";

/**
 * The descriptions of the symbols under which a resource keeps the context that it was created in: one for each
 * `AsyncLocalStorage` in Node 22, and one for all of them since Node 24.
 */
const contextKeys: readonly unknown[] = ["kResourceStore", "context_frame"];

/**
 * Creates the function that runs others with every `AsyncLocalStorage` empty.
 *
 * @param keys - Only tests pass it, to play a version of Node that keeps the context elsewhere.
 * @throws `INCOMPATIBLE` in a version of Node whose context cannot be erased. Callbacks would otherwise see the
 * data of an unrelated request.
 */
export function createDetach(keys: readonly unknown[] = contextKeys): Detach {
  if (globalThis.navigator?.userAgent.startsWith("Node.js/")) checkErasing(keys);
  return detachWithout(keys);
}

/** Creates a variable that follows asynchronous calls. */
export function createStorage<Value>(): AsyncLocalStorage<Value> {
  return new AsyncLocalStorage();
}

/** Tries it out, because Node 22 has the fields only while an `AsyncLocalStorage` is in use. */
function checkErasing(keys: readonly unknown[]): void {
  const probe = new AsyncLocalStorage<true>();
  const inherited = probe.run(true, () => detachWithout(keys))(() => probe.getStore());
  probe.disable(); // In Node 22, a storage that is in use slows down every promise.
  if (inherited === undefined) return;
  throw new MosaikError(
    "INCOMPATIBLE",
    `mosaik cannot give callbacks an empty AsyncLocalStorage in Node ${process.versions.node}: update mosaik, or use a version of Node that it was tested with`,
  );
}

function detachWithout(keys: readonly unknown[]): Detach {
  // Node has no public way to get an empty context. The present one is not good enough: a program that imports
  // mosaik lazily loads this module inside its first request. So we erase what the resource has inherited.
  const root = new AsyncResource("mosaik");
  const inherited = Object.getOwnPropertySymbols(root).filter(({ description }) =>
    keys.includes(description),
  );
  for (const key of inherited) Reflect.set(root, key, undefined);

  if (inherited.length > 0) {
    // Since Node 24, `enterWith()` replaces the current context, and leaves the resource as it is.
    const isStoredOnResource = "kResourceStore" in new AsyncLocalStorage();
    if (!isStoredOnResource) return (run) => root.runInAsyncScope(run);
    // In Node 22 it writes to the current resource, so each function needs its own. Deriving that from the root
    // takes a fraction of the time of the constructor.
    return (run) => (Object.create(root) as AsyncResource).runInAsyncScope(run);
  }
  // Other runtimes keep the context in private fields. There, functions get the context in which mosaik was loaded.
  return (run) => root.runInAsyncScope(() => new AsyncResource("mosaik").runInAsyncScope(run));
}
