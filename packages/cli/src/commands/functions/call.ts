import { discovery, type PeerInfo } from "@mosaik/discovery";
import {
  defineFunction,
  type FunctionDefinition,
  type Functions,
  functions,
  itemsOf,
} from "@mosaik/functions";
import { functionId } from "@mosaik/functions/internal";
import { isMosaikError } from "@mosaik/primitives";
import { nameWithoutZone } from "@mosaik/primitives/internal";
import { parseTypedValue } from "@mosaik/store/internal";
import { composeNode } from "@mosaik/transport";
import { countOf } from "mosaik/internal";
import { inLine, RefusedLine, readArgument, readLines } from "../../config/input.ts";
import type { CallFlags } from "../../config/options.ts";
import { checkZonePeer } from "../../config/zones.ts";
import type { Environment } from "../../environment.ts";
import { CliError, whileWaiting } from "../../errors.ts";
import {
  type BaseInit,
  type CliNode,
  cliDiagnostics,
  type NodeSession,
  withCustomNode,
} from "../../network/join.ts";
import { formatChoice, matchPrintedId, selectPeers } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, jsonOf, Printer } from "../../output/printer.ts";
import { printedValue, valueField } from "../../output/values.ts";
import { codecOf } from "../streams/definition.ts";
import { readFunctions } from "./list.ts";

/** A node that can also call functions. */
type FunctionNode = CliNode & { readonly functions: Functions };

/** Starts a node with functions. */
function startFunctionNode(init: BaseInit): Promise<FunctionNode> {
  return composeNode({
    ...init,
    services: { discovery: discovery(), diagnostics: cliDiagnostics(), functions: functions() },
  });
}

/** Calls a function and prints its answer, or the answers of all nodes that serve it. */
export async function callFunction(
  environment: Environment,
  name: string,
  given: string | undefined,
  options: CallFlags & { readonly all?: true | undefined },
): Promise<void> {
  checkZonePeer(name, options.peer);
  const printer = new Printer(environment, options, "value");
  if (given !== undefined && given !== "-") parseTypedValue(given); // fails early if it is not valid
  await withCustomNode(environment, options, startFunctionNode, async (session) => {
    const { definition, isSelected } = await findFunction(environment, name, options, session);
    const progress: Progress = { sent: 0, line: undefined };
    const input = await inputOf(environment, definition, given, progress);
    const call = {
      signal: session.deadline,
      timeoutMs: Number.POSITIVE_INFINITY,
      peers: isSelected,
    };
    if (options.all) {
      const results = await session.node.functions.callAll(definition, input, call);
      const rows = results.map((result) =>
        result.ok
          ? { peer: result.peer, ...valueField("output", result.value) }
          : { peer: result.peer, error: String(result.error) },
      );
      return printer.list("answers", rows, answerColumns);
    }
    try {
      const output = await session.node.functions
        .call(definition, input, call)
        .catch((error: unknown) =>
          explained(whileWaiting(error, `the answer of '${definition.name}'`)),
        );
      if (!isIterable(output)) return print(printer, output);
      for await (const item of output) {
        print(printer, item);
        await printer.drained();
      }
    } catch (error) {
      throw withProgress(error, progress);
    }
  });
}

/** How far a call has read the lines of its streamed input. */
interface Progress {
  sent: number;
  /** The number of the line that is being sent. */
  line: number | undefined;
}

/** Adds the count of the items before a refused line to its error. Other errors are returned as they are. */
function withProgress(error: unknown, { sent, line }: Progress): unknown {
  // An error without a peer comes from this node, which encodes each item as soon as it has read it.
  const isUnsendable = isMosaikError(error, "TOO_LARGE") && error.data["peer"] === undefined;
  const named = isUnsendable && line !== undefined ? inLine(line, error) : error;
  if (!(named instanceof RefusedLine)) return error;
  return named.after(`${countOf(sent, "item")} sent before it, and the call was cancelled`);
}

function print(printer: Printer, output: unknown): void {
  printer.whole(valueField("output", output), printedValue(output));
}

interface AnswerRow {
  readonly [name: string]: unknown;
  readonly peer: string;
  readonly output?: unknown;
  readonly error?: string;
}

const answerColumns: readonly Column<AnswerRow>[] = [
  { title: "NODE", of: ({ peer }) => peerLabel(peer), full: ({ peer }) => peer },
  { title: "ANSWER", holds: "prose", of: ({ output, error }) => error ?? jsonOf(output) },
];

/** Builds the same function definition that the serving nodes use, without its schemas, and the test for those that may be called. */
async function findFunction(
  environment: Environment,
  nameOrId: string,
  options: CallFlags,
  session: NodeSession<CliNode>,
): Promise<{
  readonly definition: FunctionDefinition<unknown, unknown>;
  readonly isSelected: (peer: PeerInfo) => boolean;
}> {
  const { served, unseen } = await readFunctions(environment, options, session);
  const { functionVersion } = options;
  const { peers } = session.node.discovery.catalog.value;
  const named = served.filter(({ name }) => name === nameOrId);
  // The id is worked out here, so that a node cannot lead the command to another function.
  const meant =
    named.length > 0
      ? named
      : matchPrintedId(served, nameOrId, ({ name, version }) => functionId(name, version));
  const handlers = meant.filter(({ version }) => (functionVersion ?? version) === version);
  if (new Set(handlers.map(({ name }) => name)).size > 1) {
    const hint = "use the name of the function";
    throw new CliError("USAGE", `several functions match '${nameOrId}'`, { hint });
  }
  const isSelected = selectPeers([...new Set(handlers.map(({ by }) => by))], options);
  const [newest] = handlers
    .filter(({ by }) => isSelected(peers.get(by) ?? { peer: by, tags: new Set() }))
    .sort((a, b) => b.version - a.version);
  if (newest === undefined) {
    const which = functionVersion === undefined ? "" : ` version ${functionVersion}`;
    const given = formatChoice(options);
    const selected = given === "" ? "" : ` among those that match ${given}`;
    const doubt = unseen === undefined ? "" : `; ${unseen.text}`;
    const message = `no node serves the function '${nameOrId}'${which}${selected}${doubt}`;
    const hint = unseen?.hint ?? "mosaik functions ls";
    throw new CliError("NOT_FOUND", message, { hint });
  }
  const { name, version, codec, streamed, subscription } = newest;
  checkZonePeer(name, options.peer);
  const plain = defineFunction<unknown, unknown>(nameWithoutZone(name), {
    version,
    codec: codecOf(codec),
    ...(streamed.includes("input") && { input: itemsOf() }),
    ...(streamed.includes("output") && { output: itemsOf(), subscription }),
  });
  return { definition: { ...plain, name, id: functionId(name, version) }, isSelected };
}

/** The input that was given as an argument or on standard input. */
async function inputOf(
  environment: Environment,
  definition: FunctionDefinition<unknown, unknown>,
  given: string | undefined,
  progress: Progress,
): Promise<unknown> {
  if (definition.input !== undefined) return itemsFrom(environment, given, progress);
  if (given === undefined) return undefined;
  return parseTypedValue(await readArgument(environment, given));
}

/** The items of a streamed input: lines of standard input, or the one that was given. */
async function* itemsFrom(
  environment: Environment,
  given: string | undefined,
  progress: Progress,
): AsyncGenerator<unknown> {
  if (given !== undefined && given !== "-") return yield parseTypedValue(given);
  for await (const { number, value } of readLines(environment, parseTypedValue)) {
    progress.line = number;
    yield value;
    progress.line = undefined;
    progress.sent += 1;
  }
}

/** True if a function's result is a stream. */
function isIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.asyncIterator in value;
}

/**
 * Rethrows the error of a call in terms of its input, because the command line does not know the
 * schemas.
 */
function explained(error: unknown): never {
  const { declared, refusals } = isMosaikError(error) ? error.data : {};
  if (Object.values(refusals ?? {}).includes("incompatible")) {
    const hint = "compare it with the schema in the definition of the function";
    throw new CliError("USAGE", "the input does not match the function's schema", {
      hint,
      cause: error,
    });
  }
  if (declared === undefined) throw error;
  const message = `the function returned an error: ${printedValue(declared)}`;
  throw new CliError("HANDLER_FAILED", message, { hint: "correct the input", cause: error });
}
