// A recording is a text with one paragraph for each command of the log:
//
//   > scene/space, level, position, and the command in base64, as the log stores it
//   # the calls of a write, for the reader; such a line is not compared
//   = the outcome of that write
//   = the cost of the command, and a digest of what it has changed in each part of the state
import { createHash } from "node:crypto";
import { ByteReader, encodeHex, layout } from "@mosaik/primitives/internal";
import { commandLayout, type KeyspaceCommand, resultLayout } from "../../src/engine/commands.ts";
import { memoryEngine } from "../../src/engine/engine.ts";
import { splitParts } from "../../src/engine/frames.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import type { Call, Kind } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeFailure, readCallCount, readTarget } from "../../src/engine/requests.ts";
import { readChunk } from "../../src/engine/snapshot.ts";
import * as texts from "../../src/engine/stored-texts.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";

/** The file with the recording of a level. */
export function recordingFile(level: number): URL {
  return new URL(`level-${level}.txt`, import.meta.url);
}

/** The first line of the paragraph of a command. */
export function formatCommand(
  space: string,
  level: number,
  position: number,
  command: KeyspaceCommand,
): string {
  return `> ${space} ${level} ${position} ${Buffer.from(layout.encode(commandLayout, command)).toString("base64")}`;
}

/** Every stored text as a line of a recording. A log would need days and many crashes to store them all. */
export function storedTextLines(): string[] {
  const samples: Record<keyof typeof texts, string | string[]> = {
    ...texts,
    lostWorkersText: texts.lostWorkersText(3),
    interruptedText: (["released", "moved", "expired", "lost"] as const).map((cause) =>
      texts.interruptedText(cause),
    ),
    notUndoneText: texts.notUndoneText("ERROR"),
    declinedText: [false, true].map((isCompensating) =>
      texts.declinedText(7, isCompensating, "REASON"),
    ),
    overdueText: texts.overdueText(100, "waiting"),
    childEndedText: texts.childEndedText("cancelled"),
    childTooLargeText: texts.childTooLargeText(100),
  };
  return Object.values(samples)
    .flat()
    .map((text) => `text: ${text}`)
    .sort();
}

/** Applies recorded commands to a new machine for each space of each scene. */
export class Replay {
  /** The operations of the writes that have succeeded. */
  readonly used: Set<Call["operation"]> = new Set();
  readonly #registry: Registry;
  readonly #spaces = new Map<string, { machine: KeyspaceMachine; state: State }>();

  constructor(kinds: readonly Kind[] = builtInKinds) {
    this.#registry = new Registry(kinds, latestLevel);
  }

  /** Applies the command in the first line of a paragraph, and returns the paragraph that the present code gives. */
  apply(paragraph: string): string {
    const [line = ""] = paragraph.split("\n");
    const [, name = "", level, position, encoded = ""] = line.split(" ");
    const command = layout.decode(commandLayout, new Uint8Array(Buffer.from(encoded, "base64")));
    const { machine, state: before } = this.#spaces.get(name) ?? this.#newSpace();
    if (Number(level) !== machine.level) machine.raiseLevel(Number(level));
    const own = machine.apply(command, { position: Number(position) });
    const result = layout.decode(resultLayout, layout.encode(resultLayout, own));
    const state = stateOf(machine);
    this.#spaces.set(name, { machine, state });

    const changes = describeChanges(before, state);
    if (typeof result === "string") return `${line}\n= ${result}${changes}`;
    const outcomes = splitParts(result.outcomes);
    const writes = writesOf(command).map((write, at) => this.#describe(write, outcomes[at]));
    const heldUp = result.heldUpBy === undefined ? "" : `, held up by ${result.heldUpBy}`;
    return [line, ...writes, `= ${command.kind} costs ${result.cost}${heldUp}${changes}`].join(
      "\n",
    );
  }

  #describe(write: Uint8Array, outcome: Uint8Array | undefined): string {
    const reader = new ByteReader(write);
    const calls = Array.from({ length: readCallCount(reader) }, () =>
      this.#registry.readCall(readTarget(reader), reader),
    );
    const title = `# ${calls.map(({ operation, collection }) => `${operation.name} ${collection.name}`).join(", ")}`;
    if (outcome === undefined) return `${title}\n= not applied`;
    const failure = decodeFailure(outcome);
    if (failure !== undefined)
      return `${title}\n= ${failure.code} ${JSON.stringify(failure.data)} ${digest(outcome)}`;
    for (const { operation } of calls) this.used.add(operation);
    return `${title}\n= ok ${outcome.length > 32 ? digest(outcome) : encodeHex(outcome)}`;
  }

  #newSpace() {
    const machine = new KeyspaceMachine(memoryEngine(), this.#registry, {
      changed: () => {},
      settled: () => {},
      failed: (error) => {
        throw error;
      },
    });
    return { machine, state: stateOf(machine) };
  }
}

function writesOf(command: KeyspaceCommand): readonly Uint8Array[] {
  if (command.kind === "frame") return splitParts(command.frame.writes);
  return command.kind === "tick" ? command.writes : [];
}

type State = Record<"head" | "entries", Map<string, string>>;

/** The content of a snapshot. Its sessions hold the messages of refusals, so a repeated frame checks them instead. */
function stateOf(machine: KeyspaceMachine): State {
  const state: State = { head: new Map(), entries: new Map() };
  const addFields = (path: string, value: unknown): void => {
    if (typeof value !== "object" || value === null) state.head.set(path, String(value));
    else for (const [name, field] of Object.entries(value)) addFields(`${path}.${name}`, field);
  };
  using snapshot = machine.snapshot();
  for (const bytes of snapshot) {
    const chunk = readChunk(bytes);
    if (chunk.kind === "head") addFields("", chunk);
    if (chunk.kind !== "entries") continue;
    for (const [key, { value, version, expiresAt }] of chunk.entries)
      state.entries.set(key, `${encodeHex(value)} ${version} ${expiresAt}`);
  }
  state.head.set("fingerprint", encodeHex(machine.fingerprint()));
  return state;
}

/** Only changes count, so that a later level may add a field to the head that earlier levels leave alone. */
function describeChanges(before: State, after: State): string {
  let text = "";
  for (const part of ["head", "entries"] as const) {
    const changes = [...new Set([...before[part].keys(), ...after[part].keys()])]
      .filter((key) => before[part].get(key) !== after[part].get(key))
      .sort()
      .map((key) => [key, after[part].get(key)]);
    if (changes.length > 0) text += `, ${part} ${digest(JSON.stringify(changes))}`;
  }
  return text;
}

function digest(data: string | Uint8Array): string {
  return createHash("sha256").update(data).digest("hex").slice(0, 8);
}
