import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { defineWrite, keyLayout, type WriteOperation } from "../engine/operation.ts";
import { parseAttachedName } from "../engine/spaces/names.ts";
import type { Key } from "../engine/table.ts";

/** The name under which the receipts of relays are attached to their target, and by which grants name them. */
export const receiptsName = "outbox.receipts";

/**
 * Stores a receipt or a claim of a relay. Like a signal, it may use the reserve, because the jobs that fill a key space
 * may all be waiting for their signals. The jobs and events of the same write still have to fit into the quota.
 */
export const storeReceipt: WriteOperation<{ readonly key: Key; readonly value: Uint8Array }, void> =
  defineWrite({
    name: "store-receipt",
    keysOf: ({ key }) => [key],
    needs: "write",
    allowance: "reserve",
    input: layout.struct({ key: keyLayout, value: layout.bytes() }),
    output: layout.nothing,
    run: (table, { key, value }, _context, { name }) => {
      if (parseAttachedName(name)?.map !== receiptsName)
        throw new MosaikError("REJECTED", "it does not hold the receipts of an outbox");
      table.put(key, value);
    },
  });
