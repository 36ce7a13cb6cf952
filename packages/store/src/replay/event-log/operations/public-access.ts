import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { defineRead, noInput, type ReadOperation } from "../../../engine/operation.ts";
import { need } from "../../../engine/rights.ts";
import { groupRef } from "../group-names.ts";

/** Whether the data node that answers lets every peer read the events of a log. Each data node has its own grants. */
export const isLogPublic: ReadOperation<null, boolean> = defineRead({
  name: "log.is-public",
  since: 2,
  keysOf: () => [],
  // A recorder may have no other grant.
  needs: "add",
  input: noInput,
  output: layout.flag,
  run: (_table, _input, { givesEveryPeer }, log) => {
    if (givesEveryPeer === undefined)
      throw new MosaikError("INVALID_VALUE", "log.is-public cannot be a part of a write");
    // Whoever may work in any consumer group can create it at the first event, and so gets all events too.
    const grants = [...need(log, "read").anyOf, ...need(groupRef(log, "*"), "work").anyOf];
    return grants.some(givesEveryPeer);
  },
});
