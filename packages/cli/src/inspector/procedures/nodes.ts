import { CatalogEntrySection, CatalogSection, DismissAction } from "@mosaik/discovery/internal";
import { GroupLogSection, queryMember, StepDownAction } from "@mosaik/groups/internal";
import type { PeerId } from "@mosaik/primitives";
import { isId } from "@mosaik/primitives/internal";
import { parseTypedValue } from "@mosaik/store/internal";
import { PublishAction, StreamSampleSection } from "@mosaik/streams/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { LogNamespacesAction, LogsSection } from "@mosaik/transport/internal";
import { inspectPeer } from "mosaik/internal";
import * as v from "valibot";
import { inspectablePeers } from "../../network/inspect.ts";
import { defineMutation, defineQuery, type ProcedureContext } from "../procedure.ts";
import { showValue } from "../show-value.ts";

/** The most characters of the answer of a query that the page shows. */
const answerLengthMax = 100_000;

/** How long a dismissal waits for the other nodes, in milliseconds. One that is frozen must not fail the call. */
const passOnMs = 10_000;

/** The page validates values and the inspected node validates queries, so the server passes on both as they are. */
const anything = v.unknown();

// Only what the screens offer is passed on. The server's node may be an operator, and a user of the page must not
// download a backup or restore one with a handmade request.
const sections = [
  CatalogEntrySection,
  CatalogSection,
  GroupLogSection,
  LogsSection,
  StreamSampleSection,
];
const actions = [DismissAction, LogNamespacesAction, PublishAction, StepDownAction];
const nameOf = (each: { readonly name: string }): string => each.name;

/** A section or an action of one node. */
const target = {
  peer: v.pipe(
    v.string(),
    v.check(isId, "expected a peer id"),
    v.transform((id) => id as PeerId),
  ),
  version: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
};

/** Uses the server's open connection to a peer if there is one, because a node accepts only a few from each peer. */
async function withInspection<Value>(
  { node, readKey, signal, inspectionOf }: ProcedureContext,
  peer: PeerId,
  use: (client: DiagnosticsClient) => Promise<Value>,
): Promise<Value> {
  const open = inspectionOf?.(peer);
  if (open !== undefined) return use(open);
  await using client = await inspectPeer(node, peer, { readKey, signal });
  return await use(client);
}

/** The open connection may be forwarded, and then it allows neither actions nor queries. */
function withoutReadOnly(context: ProcedureContext): ProcedureContext {
  const inspectionOf = (peer: PeerId) => {
    const open = context.inspectionOf?.(peer);
    return open?.mayAct ? open : undefined;
  };
  return { ...context, inspectionOf };
}

/** The diagnostics of single nodes. Each node decides what to allow by the identity and tickets of the server's node. */
export const nodeProcedures = {
  "node.read": defineQuery(
    v.object({ ...target, name: v.picklist(sections.map(nameOf)), query: v.optional(anything) }),
    ({ peer, name, version, query }, context) => {
      const section = { name, version, value: anything, query: anything, isContent: false };
      const { signal } = context;
      return withInspection(context, peer, (client) => client.read(section, { query, signal }));
    },
    "none",
  ),
  /** A query changes nothing, but it runs the application's code with an unchecked input, so it is not for every user. */
  "group.query": defineMutation(
    v.object({
      peer: target.peer,
      group: v.string(),
      name: v.string(),
      input: v.optional(v.string()),
    }),
    async ({ peer, group, name, input }, context) => {
      const call = { group, name, input: input === undefined ? undefined : parseTypedValue(input) };
      const answer = await withInspection(withoutReadOnly(context), peer, (client) =>
        queryMember(client, call, { signal: context.signal }),
      );
      return { ...answer, value: showValue(answer.value, answerLengthMax) };
    },
    "none",
  ),
  "node.act": defineMutation(
    v.object({ ...target, name: v.picklist(actions.map(nameOf)), input: v.optional(anything) }),
    async ({ peer, name, version, input }, context) => {
      const action = { name, version, input: anything, output: anything };
      const actOn = (target: PeerId, signal: AbortSignal) =>
        withInspection(withoutReadOnly({ ...context, signal }), target, (client) =>
          client.act(action, input, { signal }),
        );
      const output = await actOn(peer, context.signal);
      // A node keeps a dismissal only until it restarts, so every node that still remembers the peer needs it.
      if (name === DismissAction.name) {
        const signal = AbortSignal.any([context.signal, AbortSignal.timeout(passOnMs)]);
        const all = [context.node.peer, ...inspectablePeers(context.node)];
        await Promise.allSettled(
          all.filter((one) => one !== peer).map((one) => actOn(one, signal)),
        );
      }
      return output;
    },
    "none",
  ),
};
