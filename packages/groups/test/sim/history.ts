import { fail, MosaikError, ok } from "@mosaik/primitives";
import { type ApplyContext, defineCustomMachine, type MachineDefinition } from "../../src/index.ts";
import type { MachineFiles } from "../../src/machine/persistent-machine.ts";
import type { StateMachine } from "../../src/machine/state-machine.ts";
import { type ModelOptions, openModel } from "../model-machine.ts";

/** A command to the replicated registers. */
export interface Command {
  /** Unique: an application never sends the same command twice. */
  readonly id: number;
  readonly key: number;
  readonly kind: "write" | "swap";
  readonly expected: number;
  readonly value: number;
}

/** Number of registers. */
const keysMax = 4;

/** The registers after a command, and the history that led there. Equal histories are the same object. */
export interface Version {
  readonly number: number;
  readonly parent: Version | undefined;
  readonly command: Command | undefined;
  /** The position of the command in the log, and its term. */
  readonly position: number;
  readonly term: number;
  readonly registers: readonly number[];
  /** 1 if the command changed a register; 0 for a swap that expected another value. */
  readonly result: number;
  readonly children: Version[];
}

/** The answer of a member to a query: the version of its state, and the value of a register. */
export interface Reading {
  readonly version: number;
  readonly value: number;
}

/** A state machine whose state is a version of the history. */
export type RegistersMachine = MachineDefinition<
  object,
  { change(state: never, command: Command, context: ApplyContext): number },
  { read(state: never, key: number): Reading }
>;

const commandBytes = 14;

/**
 * The histories of all members, as a tree that grows from the empty state: members that agree follow
 * the same path. The state of a member is only its place in this tree, so a snapshot that loses or
 * mixes up commands is noticed at once.
 */
export class History {
  readonly versions: Version[] = [
    {
      number: 0,
      parent: undefined,
      command: undefined,
      position: 0,
      term: 0,
      registers: Array.from({ length: keysMax }, () => 0),
      result: 0,
      children: [],
    },
  ];
  readonly #onFork: (version: Version) => void;

  /** Calls `onFork` with the version after which two members applied different commands. */
  constructor(onFork: (version: Version) => void) {
    this.#onFork = onFork;
  }

  /** The empty state. */
  get root(): Version {
    return this.at(0);
  }

  /** The version with a number. */
  at(number: number): Version {
    const version = this.versions[number];
    if (version === undefined) throw new RangeError(`unknown version ${number}`);
    return version;
  }

  /** Applies a command to a version. */
  apply(parent: Version, command: Command, position: number, term: number): Version {
    for (const known of parent.children) {
      if (known.command?.id === command.id && known.position === position && known.term === term) {
        return known;
      }
    }
    const { key, kind, expected, value } = command;
    const takesEffect = kind === "write" || parent.registers[key] === expected;
    const version: Version = {
      number: this.versions.length,
      parent,
      command,
      position,
      term,
      registers: takesEffect ? parent.registers.with(key, value) : parent.registers,
      result: takesEffect ? 1 : 0,
      children: [],
    };
    this.versions.push(version);
    parent.children.push(version);
    if (parent.children.length > 1) this.#onFork(parent);
    return version;
  }

  /** The versions from the first command up to and including a version. */
  pathTo(version: Version): Version[] {
    const path: Version[] = [];
    for (let at: Version | undefined = version; at?.command; at = at.parent) path.push(at);
    return path.reverse();
  }

  /**
   * The state machine of a member. Its snapshots are padded with `ballastBytes`. With `model` it is a
   * persistent machine.
   */
  machine(ballastBytes: number, model?: ModelOptions): RegistersMachine {
    const padding = new Uint8Array(ballastBytes);
    return defineCustomMachine("registers", {
      commandCodec: { id: "command", encode: encodeCommand, decode: decodeCommand },
      resultCodec: { id: "bit", encode: (bit: number) => Uint8Array.of(bit), decode: decodeBit },
      create: () => this.#create([padding]),
      apply: { change: (state, command: Command, context) => state.apply(command, context) },
      query: { read: (state, key: number) => state.query(key) },
      ...(model && {
        open: (files: MachineFiles) => openModel(files, this.#create([]), { ...model, padding }),
      }),
    });
  }

  #create(padding: readonly Uint8Array[]): StateMachine<Command, number, number, Reading> {
    let version = this.root;
    let isNew = true;
    return {
      apply: (command, { position, term }) => {
        version = this.apply(version, command, position, term);
        return version.result;
      },
      query: (key) => ({ version: version.number, value: version.registers[key] ?? 0 }),
      snapshot: () => [numberBytes(version.number), ...padding],
      restore: (chunk) => {
        if (isNew) version = this.at(numberOf(chunk));
        isNew = false; // the other chunks are padding
      },
      fingerprint: () => numberBytes(version.number),
    };
  }
}

function encodeCommand({ id, key, kind, expected, value }: Command): Uint8Array {
  const bytes = new Uint8Array(commandBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, id);
  view.setUint8(4, key);
  view.setUint8(5, kind === "write" ? 0 : 1);
  view.setUint32(6, expected);
  view.setUint32(10, value);
  return bytes;
}

function decodeCommand(bytes: Uint8Array) {
  if (bytes.byteLength !== commandBytes) {
    return fail(
      new MosaikError("INVALID_VALUE", `expected ${commandBytes} bytes`, { detail: "malformed" }),
    );
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const command: Command = {
    id: view.getUint32(0),
    key: view.getUint8(4),
    kind: view.getUint8(5) === 0 ? "write" : "swap",
    expected: view.getUint32(6),
    value: view.getUint32(10),
  };
  return ok(command);
}

function decodeBit(bytes: Uint8Array) {
  const [bit] = bytes;
  return bit === undefined
    ? fail(new MosaikError("INVALID_VALUE", "expected a byte", { detail: "malformed" }))
    : ok(bit);
}

function numberBytes(number: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, number);
  return bytes;
}

function numberOf(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(0);
}
