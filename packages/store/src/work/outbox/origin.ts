import { invariant } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { inventoryCollection, probe } from "../../engine/common-operations.ts";
import { call } from "../../engine/operation.ts";

/**
 * Asks a space for its origin, by which an outbox table knows its data. It needs no grant.
 *
 * @throws the errors of a read.
 */
export async function originOf(
  client: KeyspaceClient,
  space: string,
  options?: WaitOptions,
): Promise<string> {
  await client.run(call({ ...inventoryCollection, space }, probe, null), options);
  const { origin } = client.inSpace(space);
  invariant(origin !== undefined && origin !== "", "a space that has answered has an origin");
  return origin;
}
