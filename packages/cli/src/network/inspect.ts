import { isMosaikError, type PeerId } from "@mosaik/primitives";
import type { DiagnosticsClient, Section } from "@mosaik/transport";
import { countOf, inspectPeer, isInspectable, isTrusted, listOf } from "mosaik/internal";
import type { ActFlags, InspectFlags } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, whileWaiting } from "../errors.ts";
import { peerLabel } from "../output/peer-label.ts";
import type { CliNode, NodeSession } from "./join.ts";
import { untrustedAuthorityHint, wrongReadKeyHint } from "./refusal-hints.ts";

/** The maximum number of concurrent inspections. */
const inspectionsMax = 8;

/** The read keys from standard input, which can be read only once, although a command asks for its key many times. */
const readKeys = new WeakMap<Environment, Promise<string | undefined>>();

/** The read key of the nodes, if one was given. */
export function readKeyOf(
  environment: Environment,
  options: Pick<InspectFlags, "readKey" | "readKeyFile" | "readKeyEnv">,
): Promise<string | undefined> {
  const { readKey: text, readKeyFile: file, readKeyEnv: env } = options;
  if (file !== "-") return readSecret(environment, { text, file, env });
  const key = readKeys.get(environment) ?? readSecret(environment, { text, file });
  readKeys.set(environment, key);
  return key;
}

/**
 * Returns the other nodes that can be inspected. Other commands and observing pages are left out
 * unless they listen, because they cannot be dialled and they come and go.
 */
export function inspectablePeers({ discovery }: CliNode): PeerId[] {
  const { peers } = discovery.catalog.value;
  return [...peers.values()].filter(isInspectable).map(({ peer }) => peer);
}

/** Sorts peers so that those come first whose word on data nodes counts. */
export function trustedFirst(node: CliNode, peers: Iterable<PeerId>): PeerId[] {
  const entries = node.discovery.catalog.value.peers;
  const rank = (peer: PeerId): number => Number(!isTrusted(node, entries.get(peer) ?? { peer }));
  return [...peers].sort((a, b) => rank(a) - rank(b));
}

/** The result of inspecting a node. */
export type InspectResult<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: unknown };

interface InspectInit {
  readonly readKey: string | undefined;
  readonly signal: AbortSignal;
  /** Gives each node a deadline of its own, which fails only that node. It must also abort with `signal`. */
  readonly deadlineOfEach?: () => AbortSignal;
}

/**
 * Inspects nodes concurrently. A node that refuses or does not answer does not affect the others.
 */
export async function inspectNodes<Value>(
  node: CliNode,
  peers: Iterable<PeerId>,
  init: InspectInit,
  inspect: (inspection: DiagnosticsClient, signal: AbortSignal) => Promise<Value>,
): Promise<Map<PeerId, InspectResult<Value>>> {
  const results = new Map<PeerId, InspectResult<Value>>();
  const waiting = [...peers];
  const work = async (): Promise<void> => {
    for (let peer = waiting.pop(); peer !== undefined; peer = waiting.pop()) {
      results.set(peer, await inspectNode(node, peer, init, inspect));
    }
  };
  await Promise.all(Array.from({ length: inspectionsMax }, work));
  if (init.signal.aborted) {
    const late = [...results].filter(
      ([, result]) => !result.ok && result.error === init.signal.reason,
    );
    const names = late.length === 0 ? "the nodes" : listOf(late.map(([peer]) => peerLabel(peer)));
    throw whileWaiting(init.signal.reason, `the diagnostics of ${names}`);
  }
  return results;
}

async function inspectNode<Value>(
  node: CliNode,
  peer: PeerId,
  init: InspectInit,
  inspect: (inspection: DiagnosticsClient, signal: AbortSignal) => Promise<Value>,
): Promise<InspectResult<Value>> {
  try {
    const signal = init.deadlineOfEach?.() ?? init.signal;
    await using inspection = await inspectPeer(node, peer, { readKey: init.readKey, signal });
    return { ok: true, value: await inspect(inspection, signal) };
  } catch (error) {
    return { ok: false, error };
  }
}

/** One section, as the nodes of a network report it. */
export interface SectionAnswers<Value> {
  /** `value` is `undefined` for a node without the section. */
  readonly answers: readonly {
    readonly peer: PeerId;
    readonly readAt: Date;
    readonly value: Value | undefined;
  }[];
  /** The nodes that could not be inspected, if there are any. */
  readonly unseen: UnseenNodes | undefined;
}

/** The nodes that are missing from an answer. */
export interface UnseenNodes {
  /** Those of them that were composed without `diagnostics()`. */
  readonly withoutDiagnostics: readonly PeerId[];
  /** Says how many they are, and names those without `diagnostics()`. */
  readonly text: string;
  /** What to do about it. */
  readonly hint: string;
}

/** Describes the nodes whose inspection has failed, or returns `undefined` if all have answered. */
export function unseenOf(
  results: ReadonlyMap<PeerId, InspectResult<unknown>>,
  readKey?: string,
): UnseenNodes | undefined {
  const failed = [...results].flatMap(([peer, result]) => (result.ok ? [] : { peer, ...result }));
  if (failed.length === 0) return undefined;
  const text = `${countOf(failed.length, "node")} could not be inspected`;
  const withoutDiagnostics = failed
    .filter(({ error }) => isMosaikError(error, "UNSUPPORTED") && error.detail === "protocol")
    .map(({ peer }) => peer);
  if (withoutDiagnostics.length > 0) {
    const names = listOf(withoutDiagnostics.map((peer) => peerLabel(peer)));
    return {
      withoutDiagnostics,
      text: `${text}: there is no diagnostics service on ${names}`,
      hint: "add diagnostics() to the services of composeNode there",
    };
  }
  const isRefused = failed.some(({ error }) => isMosaikError(error, "NOT_ALLOWED"));
  if (isRefused && readKey !== undefined)
    return { withoutDiagnostics, text, hint: wrongReadKeyHint };
  const hint = isRefused
    ? "add the read key with --read-key-file, or give nodes on this machine that have no proxy `diagnostics: { loopback: true }` (--trust-loopback)"
    : "mosaik doctor";
  return { withoutDiagnostics, text, hint };
}

/** Reads one section from every node that can be inspected. */
export async function readFromAll<Value>(
  environment: Environment,
  options: InspectFlags,
  { node, deadline: signal }: NodeSession<CliNode>,
  section: Section<Value>,
): Promise<SectionAnswers<Value>> {
  const init = { readKey: await readKeyOf(environment, options), signal };
  const results = await inspectNodes(node, inspectablePeers(node), init, async (client) => {
    const hasSection = client.sections.has(section.name);
    const value = hasSection ? await client.read(section, { signal }) : undefined;
    return { peer: client.peer, readAt: new Date(), value };
  });
  const answers = [...results.values()].flatMap((result) => (result.ok ? [result.value] : []));
  return { answers, unseen: unseenOf(results, init.readKey) };
}

/** Connects to a node to read its diagnostics, with the read key if one is configured. */
export async function inspectToRead(
  environment: Environment,
  options: InspectFlags,
  { node, deadline: signal }: NodeSession<CliNode>,
  peer: PeerId,
): Promise<DiagnosticsClient> {
  const readKey = await readKeyOf(environment, options);
  return inspectPeer(node, peer, { readKey, signal });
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
  throw notAnOperator(options, `the node ${peerLabel(peer)}`);
}

/** The error for a command that wants to act, but is not an operator of a node. */
export function notAnOperator(options: Pick<ActFlags, "authorityKey">, node: string): CliError {
  if (options.authorityKey === undefined) {
    const message = 'acting on a node needs the grant "operate:node"';
    return new CliError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
  }
  return new CliError("NOT_ALLOWED", `${node} does not trust this authority`, {
    hint: untrustedAuthorityHint(options.authorityKey),
  });
}
