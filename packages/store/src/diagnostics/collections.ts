import type { KeyspaceMachine } from "../engine/machine.ts";
import type { CollectionInfo } from "../engine/operation.ts";

/** The application's collection or queue with a name, if there is one. */
export function findCollection(machine: KeyspaceMachine, name: string): CollectionInfo | undefined {
  const [first] = machine.store.catalog.list({ start: name, limit: 1 });
  return first?.name === name ? first : undefined;
}

/** @throws `RangeError` if the application has no collection or queue with this name. */
export function getCollection(machine: KeyspaceMachine, name: string): CollectionInfo {
  const found = findCollection(machine, name);
  if (found === undefined) throw new RangeError(`there is no collection or queue "${name}"`);
  return found;
}
