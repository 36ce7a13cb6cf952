import type { WaitOptions } from "../collection.ts";
import type { ChangeOutcome, EncodedChange } from "../machine.ts";
import { type CollectionAccess, CollectionOperation, executeOperations } from "../operations.ts";
import type { JobMachine } from "./job-machine.ts";

/** The current state of a queue on this member. */
export function machineOf({ collectionState, collection }: CollectionAccess): JobMachine {
  return collectionState.machines[collection] as JobMachine; // created by the definition
}

/**
 * Executes a change of a queue.
 *
 * @throws MosaikError
 */
export async function execute(
  access: CollectionAccess,
  change: EncodedChange,
  options?: WaitOptions,
): Promise<ChangeOutcome> {
  const operation = new CollectionOperation(
    access.collection,
    change,
    undefined,
    (outcome) => outcome,
  );
  const [outcome] = await executeOperations(access, [operation], options);
  return outcome;
}
