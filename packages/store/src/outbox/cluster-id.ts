import { invariant } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../client/client.ts";
import { inventoryCollection, probe } from "../engine/common-operations.ts";
import { call } from "../engine/operation.ts";

/**
 * Asks a space for its cluster id, by which an outbox table recognises its owner. It needs no grant.
 *
 * @throws the errors of a read.
 */
export async function clusterIdOf(
  client: KeyspaceClient,
  space: string,
  options?: WaitOptions,
): Promise<string> {
  await client.run(call({ ...inventoryCollection, space }, probe, null), options);
  const { clusterId } = client.inSpace(space);
  invariant(
    clusterId !== undefined && clusterId !== "",
    "a space that has answered has a cluster id",
  );
  return clusterId;
}
