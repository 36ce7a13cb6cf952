import { isId, type PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import * as v from "valibot";
import { defineChange, defineRead, type ProcedureContext } from "../procedure.ts";

/** The page validates values and the inspected node validates queries, so the server passes on both as they are. */
const anything = v.unknown();

/** A section or an action of one node. */
const target = {
  peer: v.custom<PeerId>((peer) => typeof peer === "string" && isId(peer), "expected a peer id"),
  name: v.string(),
  version: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
};

function inspect(
  { node, key, signal }: ProcedureContext,
  peer: PeerId,
): Promise<DiagnosticsClient> {
  return node.diagnostics.inspect(peer, { signal, ...(key !== undefined && { key }) });
}

/** The diagnostics of single nodes. Each node decides what to allow by the identity and tickets of the server's node. */
export const nodeProcedures = {
  "node.read": defineRead(
    v.object({ ...target, query: v.optional(anything) }),
    async ({ peer, name, version, query }, context) => {
      await using client = await inspect(context, peer);
      const section = { name, version, value: anything, query: anything, isContent: false };
      return await client.read(section, { query, signal: context.signal });
    },
  ),
  "node.act": defineChange(
    v.object({ ...target, input: v.optional(anything) }),
    async ({ peer, name, version, input }, context) => {
      await using client = await inspect(context, peer);
      const action = { name, version, input: anything, output: anything };
      return await client.act(action, input, { signal: context.signal });
    },
  ),
};
