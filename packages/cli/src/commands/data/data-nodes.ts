import type { PeerId } from "@mosaik/primitives";
import { type DataNodeReport, DataNodeSection, dataNodeOffer, type Keyspace } from "@mosaik/store";
import { dataAccessOf, dataNodesOf } from "mosaik/internal";
import type { ActFlags, InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectNodes, notAnOperator, readKeyOf } from "../../network/inspect.ts";
import type { ClientNode, CliNode, NodeSession } from "../../network/join.ts";
import { pause } from "../../output/repeat.ts";

/** How often, and at what interval, a command asks again whether the data nodes have elected a leader. */
const electionWait = { times: 8, everyMs: 250 };

/** The report of a data node, with its peer id. */
export type InspectedDataNode = DataNodeReport & { readonly peer: PeerId };

/**
 * The reports of the data nodes that can be inspected. The leader comes first, and those that cannot serve requests last.
 *
 * @throws `UNAVAILABLE` if the network has no data node, or the error of the first data node if none can be inspected.
 */
export async function readDataNodes(
  environment: Environment,
  options: InspectFlags,
  { node, deadline: signal }: NodeSession<CliNode>,
): Promise<[InspectedDataNode, ...InspectedDataNode[]]> {
  const offering = node.discovery.catalog.value.offering(dataNodeOffer.kind, dataNodeOffer.id);
  if (offering.length === 0) {
    throw new CliError("UNAVAILABLE", "the network has no running data node", {
      hint: "start one with mosaik node --dir FOLDER, or pass `dir` to createNode",
    });
  }
  const peers = offering.map(({ peer }) => peer);
  const init = { key: await readKeyOf(environment, options), signal };
  const results = await inspectNodes(node, peers, init, (inspection) =>
    inspection.read(DataNodeSection, { signal }),
  );
  const reports: { readonly peer: PeerId; readonly dataNode: readonly DataNodeReport[] }[] = [];
  let failure: unknown;
  for (const [peer, result] of results) {
    if (result.ok) reports.push({ peer, dataNode: result.value });
    else failure ??= result.error;
  }
  const [best, ...others] = dataNodesOf(reports);
  if (best === undefined) throw failure;
  return [best, ...others];
}

/**
 * Returns `node.data` once it is clear that the data nodes serve requests, and that this command may do what it intends.
 *
 * @throws `NOT_ALLOWED`, `UNAVAILABLE` if the network has no data node, or `NO_QUORUM`.
 */
export async function connectToData(
  environment: Environment,
  options: InspectFlags & Pick<ActFlags, "authorityKey">,
  session: NodeSession<ClientNode>,
  intent: "list" | "read" | "act",
): Promise<Keyspace> {
  const { node } = session;
  // The client would wait for a majority until `--timeout`, and the command could then not say why.
  for (let attempt = 1; ; attempt++) {
    const [{ problem }] = await readDataNodes(environment, options, session);
    if (problem === undefined) break;
    if (attempt === electionWait.times)
      throw new CliError("NO_QUORUM", problem, { hint: "mosaik data status" });
    await pause(electionWait.everyMs, session.signal);
  }
  if (intent !== "list") {
    const key = await readKeyOf(environment, options);
    const { mayRead, mayAct } = await dataAccessOf(node, { key, signal: session.deadline });
    if (intent === "act" && !mayAct) throw notAnOperator(options, "a data node");
    if (!mayRead) {
      const message = 'reading this data needs the read key, or the grant "operate:node"';
      throw new CliError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
    }
  }
  // A node that is kept between commands remembers the key space of an earlier command.
  node.data.acceptDataLoss();
  return node.data;
}
