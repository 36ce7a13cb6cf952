import { type Clock, isMosaikError, type PeerId } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { DiagnosticsClient, Section } from "@mosaik/transport";
import { countOf, inspectPeer, isInspectable, isTrusted, listOf } from "mosaik/internal";
import type { ActFlags, InspectFlags } from "../config/options.ts";
import { readSecret } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError, whileWaiting } from "../errors.ts";
import { peerLabel } from "../output/peer-label.ts";
import { notice } from "../output/printer.ts";
import type { CliNode, NodeSession } from "./join.ts";
import { untrustedAuthorityHint, wrongReadKeyHint } from "./refusal-hints.ts";

/** The maximum number of concurrent inspections, without those that are slow. */
const inspectionsMax = 8;

/** After this time an inspection is slow, and lets the next begin, so that silent nodes are awaited side by side. */
const slowInspectionMs = 200;

/** How long a command waits for a node that it can do without. With its other steps, it is then two seconds late. */
export const patienceMs = 1_800;

/** The result of a node that a command has stopped waiting for. */
const noAnswer = new CliError("TIMEOUT", `no answer within ${patienceMs / 1_000} s`);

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

interface InspectInit<Value> {
  readonly readKey: string | undefined;
  readonly signal: AbortSignal;
  /** Gives each node a deadline of its own, which fails only that node. It must also abort with `signal`. */
  readonly deadlineOfEach?: () => AbortSignal;
  /**
   * Says whether the command depends on a node, given the answers so far. Any other node has only
   * {@link patienceMs} to answer. Default: it depends on all nodes.
   */
  readonly isNeeded?: (peer: PeerId, answers: readonly Value[]) => boolean;
  readonly clock?: Clock;
}

/**
 * Inspects nodes concurrently. A node that refuses or does not answer does not affect the others.
 *
 * @throws `TIMEOUT` if `signal` ends the wait for a node.
 */
export async function inspectNodes<Value>(
  node: CliNode,
  peers: Iterable<PeerId>,
  init: InspectInit<Value>,
  inspect: (inspection: DiagnosticsClient, signal: AbortSignal) => Promise<Value>,
): Promise<Map<PeerId, InspectResult<Value>>> {
  const results = new Map<PeerId, InspectResult<Value>>();
  const { clock = systemClock } = init;
  const answers: Value[] = [];
  const overdue = new Map<PeerId, AbortController>();
  // Each answer can show that a node is not needed after all.
  const giveUpUnneeded = (): void => {
    for (const [peer, wait] of overdue) {
      if (init.isNeeded?.(peer, answers) === false) wait.abort(noAnswer);
    }
  };
  const inspectOne = async (peer: PeerId): Promise<void> => {
    const wait = new AbortController();
    const timer = clock.after(patienceMs, () => {
      overdue.set(peer, wait);
      giveUpUnneeded();
    });
    const signal = AbortSignal.any([init.deadlineOfEach?.() ?? init.signal, wait.signal]);
    const result = await inspectNode(node, peer, { readKey: init.readKey, signal }, inspect);
    timer.cancel();
    overdue.delete(peer);
    results.set(peer, result);
    if (result.ok) answers.push(result.value);
    giveUpUnneeded();
  };
  const waiting = [...peers];
  const inspections: Promise<void>[] = [];
  const work = async (): Promise<void> => {
    for (let peer = waiting.pop(); peer !== undefined; peer = waiting.pop()) {
      const inspection = inspectOne(peer);
      inspections.push(inspection);
      await waitAtMost(clock, slowInspectionMs, inspection);
    }
  };
  await Promise.all(Array.from({ length: inspectionsMax }, work));
  await Promise.all(inspections);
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
  { readKey, signal }: Pick<InspectInit<Value>, "readKey" | "signal">,
  inspect: (inspection: DiagnosticsClient, signal: AbortSignal) => Promise<Value>,
): Promise<InspectResult<Value>> {
  try {
    await using inspection = await inspectPeer(node, peer, { readKey, signal });
    return { ok: true, value: await inspect(inspection, signal) };
  } catch (error) {
    return { ok: false, error };
  }
}

/** One section of one node. `value` is `undefined` if the node does not have the section. */
export interface SectionAnswer<Value> {
  readonly peer: PeerId;
  readonly readAt: Date;
  readonly value: Value | undefined;
}

/** One section, as the nodes of a network report it. */
export interface SectionAnswers<Value> {
  readonly answers: readonly SectionAnswer<Value>[];
  /** The nodes that could not be inspected, if there are any. */
  readonly unseen: UnseenNodes | undefined;
}

/** The nodes that are missing from an answer. */
export interface UnseenNodes {
  /** Those of them that were composed without `diagnostics()`. */
  readonly withoutDiagnostics: readonly PeerId[];
  /** Those of them that the command has stopped waiting for. */
  readonly silent: readonly PeerId[];
  /** Says how many they are, and names those that are silent or lack `diagnostics()`. */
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
  const silent = failed.filter(({ error }) => error === noAnswer).map(({ peer }) => peer);
  const counted = `${countOf(failed.length, "node")} could not be inspected`;
  const text = silent.length === 0 ? counted : `${counted} (${formatSilence(silent)})`;
  const withoutDiagnostics = failed
    .filter(({ error }) => isMosaikError(error, "UNSUPPORTED") && error.detail === "protocol")
    .map(({ peer }) => peer);
  if (withoutDiagnostics.length > 0) {
    const names = listOf(withoutDiagnostics.map((peer) => peerLabel(peer)));
    return {
      withoutDiagnostics,
      silent,
      text: `${text}: there is no diagnostics service on ${names}`,
      hint: "add diagnostics() to the services of composeNode there",
    };
  }
  const isRefused = failed.some(({ error }) => isMosaikError(error, "NOT_ALLOWED"));
  if (isRefused && readKey !== undefined)
    return { withoutDiagnostics, silent, text, hint: wrongReadKeyHint };
  const hint = isRefused
    ? "add the read key with --read-key-file, or give nodes on this machine that have no proxy `diagnostics: { loopback: true }` (--trust-loopback)"
    : "mosaik doctor";
  return { withoutDiagnostics, silent, text, hint };
}

/** Says that some nodes have not answered in time. */
export function formatSilence(peers: readonly PeerId[]): string {
  return `${listOf(peers.map((peer) => peerLabel(peer)).sort())} did not answer`;
}

/** Warns of the nodes that a command has stopped waiting for, if there are any. */
export function warnOfSilence(
  environment: Environment,
  options: InspectFlags,
  results: ReadonlyMap<PeerId, InspectResult<unknown>>,
): void {
  const { silent = [] } = unseenOf(results) ?? {};
  if (silent.length > 0) notice(environment, options, `warning: ${formatSilence(silent)}`);
}

/** True if the catalog shows an offer of a node whose kind begins with `prefix`, such as `stream.`. */
export function hasOffer({ discovery }: CliNode, peer: PeerId, prefix: string): boolean {
  const entry = discovery.catalog.value.peers.get(peer);
  return [...(entry?.offers.keys() ?? [])].some((kind) => kind.startsWith(prefix));
}

/** Reads one section from every node that can be inspected. For `isNeeded`, see {@link InspectInit}. */
export async function readFromAll<Value>(
  environment: Environment,
  options: InspectFlags,
  { node, deadline, clock }: NodeSession<CliNode>,
  section: Section<Value>,
  isNeeded: (peer: PeerId, answers: readonly SectionAnswer<Value>[]) => boolean,
): Promise<SectionAnswers<Value>> {
  const init = {
    readKey: await readKeyOf(environment, options),
    signal: deadline,
    isNeeded,
    clock,
  };
  const results = await inspectNodes(node, inspectablePeers(node), init, async (client, signal) => {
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
