import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import type { Detach } from "../async/detached.ts";
import { MosaikError } from "../error.ts";

/**
 * Creates the function that runs others with every `AsyncLocalStorage` empty.
 *
 * @param Resource - Only tests pass it, to play a version of Node that keeps the context elsewhere.
 * @throws `INCOMPATIBLE` in a version of Node whose context cannot be erased. Callbacks would otherwise see the
 * data of an unrelated request.
 */
export function createDetach(Resource: typeof AsyncResource = AsyncResource): Detach {
  // Node has no public way to get an empty context. The present one is not good enough: a program that imports
  // mosaik lazily loads this module inside its first request. So we erase what a resource has inherited, and try out
  // whether that has worked.
  const probe = new AsyncLocalStorage<true>();
  const erased = probe.run(true, () => new Resource("mosaik"));
  eraseContext(erased);
  const isEmpty = erased.runInAsyncScope(() => probe.getStore()) === undefined;
  probe.disable(); // In Node 22, a storage that is in use slows down every promise.
  // `enterWith()` may write to the current resource, so each function needs its own. Deriving it from another
  // resource takes a fraction of the time of the constructor.
  if (isEmpty) return (run) => (Object.create(erased) as AsyncResource).runInAsyncScope(run);

  if (globalThis.navigator?.userAgent.startsWith("Node.js/")) {
    throw new MosaikError(
      "INCOMPATIBLE",
      `mosaik cannot give callbacks an empty AsyncLocalStorage in Node ${process.versions.node}: update mosaik, or use a version of Node that it was tested with`,
    );
  }
  // Other runtimes keep the context in private fields. There, functions get the context in which mosaik was loaded.
  const loaded = new Resource("mosaik");
  return (run) => loaded.runInAsyncScope(() => new Resource("mosaik").runInAsyncScope(run));
}

/** Creates a variable that follows asynchronous calls. */
export function createStorage<Value>(): AsyncLocalStorage<Value> {
  return new AsyncLocalStorage();
}

/**
 * Clears every symbol of a resource, except those that hold its two ids. The names of the symbols are private, and
 * differ between the versions and flags of Node, so we recognize an id by the method that returns it.
 */
function eraseContext(resource: AsyncResource): void {
  const idsOf = (): string => `${resource.asyncId()} ${resource.triggerAsyncId()}`;
  for (const key of Object.getOwnPropertySymbols(resource)) {
    const [ids, value] = [idsOf(), Reflect.get(resource, key)];
    Reflect.set(resource, key, undefined);
    if (idsOf() !== ids) Reflect.set(resource, key, value);
  }
}
