import type { Keyspace } from "@mosaik/store";
import { receiptMapOf } from "../../src/postgres/receipts.ts";

/** The number of receipts that a queue or a log has, not counting the claims. */
export async function countReceipts(
  { data: { client } }: { readonly data: Keyspace },
  target: { readonly name: string; readonly space?: string | undefined },
): Promise<number> {
  const space = await client.locate({ name: target.name, space: target.space ?? "default" });
  const map = receiptMapOf({ name: target.name, space }).createHandle(client);
  let count = 0;
  for await (const rows of map.values()) if (rows.length > 0) count++;
  return count;
}
