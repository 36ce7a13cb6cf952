import type { PeerId } from "@mosaik/primitives";
import { quoteArguments } from "@mosaik/primitives/internal";
import type { Keyspace } from "@mosaik/store";
import {
  type DataNodeReport,
  DataNodeSection,
  defaultSpace,
  existingSpaces,
  PlacementSection,
} from "@mosaik/store/internal";
import {
  dataAccessOf,
  dataNodesOf,
  findDataNodes,
  inspectPeer,
  type ObservedPlacement,
  placementOf,
  spacesOffered,
} from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { notAnOperator, readKeyOf } from "../../network/inspect.ts";
import type { ClientNode, NodeSession } from "../../network/join.ts";
import { readDisappeared } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, notice } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";

/** For how long, and at what interval, a command asks again whether the data nodes have elected a leader. */
export const electionWait = { forMs: 2_500, everyMs: 250 };

/** The report of a data node, with its peer id. */
export type InspectedDataNode = DataNodeReport & { readonly peer: PeerId };

/** A space, as its data nodes describe it. */
export interface InspectedSpace {
  readonly name: string;
  /** The leader comes first, and those that cannot serve requests last. It is empty if none can be inspected. */
  readonly dataNodes: readonly InspectedDataNode[];
  /** Why the space serves no requests. */
  readonly problem: string | undefined;
}

/** The option of commands that can be limited to some spaces. */
export interface SpacesFlag {
  readonly space?: string | readonly string[] | undefined;
}

/** What the data nodes that answer say about themselves. */
export interface DataNodeAnswers {
  /** A report for each space that each of them holds. */
  readonly reports: readonly InspectedDataNode[];
  readonly placement: ObservedPlacement<PeerId>;
  /** The data nodes in the catalog that have not answered. */
  readonly silent: readonly PeerId[];
}

/**
 * Describes all spaces, the default space first. A space on disk without a running data node is among them until it is retired.
 *
 * @param answers - the result of {@link readDataNodes}, if the caller needs that too.
 * @throws as {@link readDataNodes} does.
 */
export async function readSpaces(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<ClientNode>,
  answers: Promise<DataNodeAnswers> = readDataNodes(environment, options, session),
): Promise<InspectedSpace[]> {
  // A data node may leave the catalog at any moment. Its space is then in this list, or among those that are read next.
  const { served } = session.node.data.client.spaces();
  const [{ reports, placement }, disappeared] = await Promise.all([
    answers,
    readDisappeared(environment, options, session),
  ]);
  const { records } = placement;
  // Without the default space, nobody records the spaces of other data nodes.
  const unrecorded = [
    ...served,
    ...disappeared.filter(({ dismissed }) => !dismissed).flatMap(spacesOffered),
  ].filter((space) => !records.some(({ name, state }) => name === space && state === "retired"));
  // A space in memory ends with its data nodes, so it counts only while they run or are remembered as disappeared.
  const onDisk = existingSpaces(records.filter(({ state }) => state !== "in-memory"));
  const order = (name: string): string => (name === defaultSpace ? "" : name);
  const names = [...new Set([...onDisk, ...unrecorded])];
  return names
    .sort((a, b) => (order(a) < order(b) ? -1 : 1))
    .map((name) => {
      const dataNodes = reports.filter(({ space }) => space === name);
      const [best] = dataNodes;
      return { name, dataNodes, problem: best ? best.problem : "none of its data nodes answers" };
    });
}

/**
 * Asks all data nodes, including those that hold nothing.
 *
 * @throws `UNAVAILABLE` if the network has no data node, or the error of the first data node if none can be inspected.
 */
export async function readDataNodes(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<ClientNode>,
): Promise<DataNodeAnswers> {
  const { node } = session;
  const { dataNodes: offering, impostors } = await findDataNodes(node);
  if (offering.length === 0) {
    const ignored = impostors.map((peer) => `; ${peerLabel(peer)} lacks the grant "keep:data"`);
    throw new CliError("UNAVAILABLE", `the network has no running data node${ignored.join("")}`, {
      hint: "start one with mosaik node --dir FOLDER, or pass `dir` to createNode",
    });
  }
  const readKey = await readKeyOf(environment, options);
  // Data nodes that hang must not hide those of other spaces, so each has its own place in line and its own deadline.
  const results = await Promise.allSettled(
    offering.map(async (peer) => {
      const signal = session.deadline;
      await using inspection = await inspectPeer(node, peer, { readKey, signal });
      const [dataNode, placement] = await Promise.all([
        inspection.read(DataNodeSection, { signal }),
        inspection.read(PlacementSection, { signal }),
      ]);
      return { peer, dataNode, placement };
    }),
  );
  session.signal.throwIfAborted();
  const answers = results.flatMap((result) =>
    result.status === "fulfilled" ? [result.value] : [],
  );
  if (answers.length === 0) throw results.find((result) => result.status === "rejected")?.reason;
  const silent = offering.filter((_, at) => results[at]?.status === "rejected");
  return { reports: dataNodesOf(answers), placement: placementOf(answers), silent };
}

/** The spaces that `--space` names, or all without it. @throws `NOT_FOUND`. */
export function chooseSpaces<Space extends { readonly name: string }>(
  spaces: readonly Space[],
  { space }: SpacesFlag,
  owner = "the network",
): readonly Space[] {
  if (space === undefined) return spaces;
  const wanted = [space].flat();
  const names = spaces.map(({ name }) => name);
  const unknown = wanted.find((name) => !names.includes(name));
  if (unknown === undefined) return spaces.filter(({ name }) => wanted.includes(name));
  const message = `${owner} has no space '${unknown}', only ${quoted(names)}`;
  throw new CliError("NOT_FOUND", message, { hint: "mosaik data status" });
}

/** Names in a message: `'a', 'b'`. */
export function quoted(names: readonly string[]): string {
  return names.map((name) => `'${name}'`).join(", ");
}

/** The column of a listing that has several spaces. */
export const spaceColumn: Column<{ readonly space?: string | undefined }> = {
  title: "SPACE",
  of: ({ space = "" }) => space,
};

/** Says why a space is of no use now. */
export function describeSilent({ name, problem }: Omit<InspectedSpace, "dataNodes">): string {
  return `the space '${name}' does not answer: ${problem}`;
}

/** The error about spaces that do not answer: `UNAVAILABLE` if one of them has no data node, and otherwise `NO_QUORUM`. */
export function silentSpacesError(spaces: readonly InspectedSpace[], message: string): CliError {
  const gone = spaces.filter(({ dataNodes }) => dataNodes.length === 0);
  const named = gone.find(({ name }) => name !== defaultSpace);
  const hint =
    named === undefined
      ? "mosaik data status"
      : `start the missing data nodes, and see mosaik data status; to give up a space with all its data, run mosaik data retire ${quoteArguments(named.name)} --force`;
  return new CliError(gone.length > 0 ? "UNAVAILABLE" : "NO_QUORUM", message, { hint });
}

/**
 * Call it before a command says that something does not exist in any of these spaces.
 *
 * @param finding - says what was not found.
 * @throws `UNAVAILABLE` if one of them has no data node that answers, or `NO_QUORUM` if it has too few.
 */
export function checkAllAnswered(spaces: readonly InspectedSpace[], finding: string): void {
  const silent = spaces.filter(({ problem }) => problem !== undefined);
  if (silent.length === 0) return;
  throw silentSpacesError(silent, `${finding}, but ${silent.map(describeSilent).join("; ")}`);
}

/**
 * Returns `node.data` once it is clear that data nodes serve requests, and that this command may do what it intends.
 * It warns of spaces that do not, because a name that is not found may be there.
 *
 * @throws `NOT_ALLOWED`, `UNAVAILABLE` if the network has no data node, or `NO_QUORUM`.
 */
export async function connectToData(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<ClientNode>,
  intent: Intent,
): Promise<Keyspace> {
  for (const space of await connectToSpaces(environment, options, session, intent, "any"))
    if (space.problem !== undefined) notice(environment, options, describeSilent(space));
  return session.node.data;
}

/** What a command means to do with the data. */
export type Intent = "list" | "read" | "act";

/**
 * Like {@link connectToData}, but returns the spaces, of which at least one serves requests.
 *
 * @param waitsFor - Which spaces get a moment to elect a leader. A command that leaves out the others waits for all.
 */
export async function connectToSpaces(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<ClientNode>,
  intent: Intent,
  waitsFor: "all" | "any" = "all",
): Promise<InspectedSpace[]> {
  const { node } = session;
  const endMs = performance.now() + electionWait.forMs;
  let spaces = await readSpaces(environment, options, session);
  // The client would wait for a majority until `--timeout`, and the command could then not say why.
  const isElecting = ({ dataNodes, problem }: InspectedSpace): boolean =>
    dataNodes.length > 0 && problem !== undefined;
  while (spaces.some(isElecting) && performance.now() < endMs) {
    if (waitsFor === "any" && spaces.some(({ problem }) => problem === undefined)) break;
    await pause(electionWait.everyMs, session.signal);
    spaces = await readSpaces(environment, options, session);
  }
  if (spaces.every(({ problem }) => problem !== undefined)) {
    const problems = spaces.map((one) => (spaces.length > 1 ? describeSilent(one) : one.problem));
    throw new CliError("NO_QUORUM", problems.join("; "), { hint: "mosaik data status" });
  }
  if (intent !== "list") {
    const readKey = await readKeyOf(environment, options);
    const { mayRead, mayAct } = await dataAccessOf(node, { readKey, signal: session.deadline });
    if (intent === "act" && !mayAct) throw notAnOperator(options, "a data node");
    if (!mayRead) {
      const message = 'reading this data needs the read key, or the grant "operate:node"';
      throw new CliError("NOT_ALLOWED", message, { detail: "diagnostics-grant" });
    }
  }
  // A node that is kept between commands remembers the key space of an earlier command.
  node.data.acceptDataLoss();
  return spaces;
}
