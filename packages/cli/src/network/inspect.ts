import type { PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient } from "@mosaik/transport/advanced";
import { isObserver } from "mosaik/internal";
import type { ActFlags, InspectFlags } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { peerLabel } from "../output/peer-label.ts";
import type { CliNode, NodeSession } from "./join.ts";

/** The maximum number of concurrent inspections. */
const inspectionsMax = 8;

/** The read key of the nodes, if one was given. */
export function readKeyOf(
  environment: Environment,
  options: InspectFlags,
): Promise<string | undefined> {
  const { readKey: text, readKeyFile: file, readKeyEnv: env } = options;
  return readSecret(environment, { text, file, env });
}

/**
 * Returns the other nodes that can be inspected. Other commands and observing pages are left out
 * unless they listen, because they cannot be dialled and they come and go.
 */
export function inspectablePeers({ discovery }: CliNode): PeerId[] {
  return [...discovery.catalog.value.peers.values()].flatMap((entry) =>
    isObserver(entry) && entry.addresses.length === 0 ? [] : [entry.peer],
  );
}

/** The result of inspecting a node. */
export type InspectResult<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: unknown };

/**
 * Inspects nodes concurrently. A node that refuses or does not answer does not affect the others.
 */
export async function inspectNodes<Value>(
  node: CliNode,
  peers: Iterable<PeerId>,
  init: { readonly key: string | undefined; readonly signal: AbortSignal },
  inspect: (inspection: DiagnosticsClient) => Promise<Value>,
): Promise<Map<PeerId, InspectResult<Value>>> {
  const results = new Map<PeerId, InspectResult<Value>>();
  const waiting = [...peers];
  const work = async (): Promise<void> => {
    for (let peer = waiting.pop(); peer !== undefined; peer = waiting.pop()) {
      results.set(peer, await inspectNode(node, peer, init, inspect));
    }
  };
  await Promise.all(Array.from({ length: inspectionsMax }, work));
  init.signal.throwIfAborted();
  return results;
}

async function inspectNode<Value>(
  node: CliNode,
  peer: PeerId,
  { key, signal }: { readonly key: string | undefined; readonly signal: AbortSignal },
  inspect: (inspection: DiagnosticsClient) => Promise<Value>,
): Promise<InspectResult<Value>> {
  try {
    const options = { signal, ...(key === undefined ? {} : { key }) };
    await using inspection = await node.diagnostics.inspect(peer, options);
    return { ok: true, value: await inspect(inspection) };
  } catch (error) {
    return { ok: false, error };
  }
}

/** Connects to a node to read its diagnostics, with the read key if one is configured. */
export async function inspectToRead(
  environment: Environment,
  options: InspectFlags,
  { node, deadline: signal }: NodeSession<CliNode>,
  peer: PeerId,
): Promise<DiagnosticsClient> {
  const key = await readKeyOf(environment, options);
  return node.diagnostics.inspect(peer, { signal, ...(key === undefined ? {} : { key }) });
}

/**
 * Connects to a node to run actions on it.
 *
 * @throws `NOT_ALLOWED` if this command is not an operator of the node. A command that acts on
 * several nodes can therefore find that out before it has changed any of them.
 */
export async function inspectToWrite(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  peer: PeerId,
): Promise<DiagnosticsClient> {
  const client = await inspectToRead(environment, options, session, peer);
  if (client.mayAct) return client;
  client.close();
  if (options.authorityKey === undefined) {
    const message = 'acting on a node needs the grant "operate:node"';
    throw new CliError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
  }
  throw new CliError("NOT_ALLOWED", `the node ${peerLabel(peer)} does not trust this authority`, {
    hint: "start the node with the peer id of that key in --authority or `authorities`",
  });
}
