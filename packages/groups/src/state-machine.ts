import type { PeerRule } from "@mosaik/discovery";
import type { Codec, Schema } from "@mosaik/primitives";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";

/** The place of a command in the log: the same on every member. */
export interface ApplyContext {
  /** The position of the entry in the log. Commands of one batch share it, and others with `sharesPositions`. */
  readonly position: number;
  /** The term of the leader that accepted it. Never decreases. */
  readonly term: number;
  /** The client session that gave the command: `writerOf(session)` is its peer. */
  readonly session?: string;
}

/**
 * The state that a group replicates. Every member runs one and applies the same commands in the
 * same order.
 *
 * It must be **deterministic**: changes and results follow from the state and the command alone. No
 * clock, no randomness, no I/O, no iteration order that differs between machines. A command that
 * throws is rejected on every member; changes made before the throw stay.
 */
export interface StateMachine<Command, Result, Query, Answer> {
  /**
   * Applies a command and returns its result, which must not change afterwards. Throw
   * {@link Rejection} to refuse the command with a reason.
   */
  apply(command: Command, context: ApplyContext): Result;
  /** Answers a query without changing the state. */
  query(query: Query): Answer;
  /**
   * The whole state as chunks of at most {@link stateChunkBytesMax} bytes, **as it is at the
   * call**. The chunks are read later, one by one, while further commands are applied, and must not
   * show their changes. Either make all chunks in the call (an array: for small states), or keep
   * the state in a persistent structure and read from its present version. A generator that reads
   * what `apply` changes is wrong: its body starts only after the call.
   *
   * A chunk may be reused as soon as the next one is requested. If equal states give equal chunks,
   * a member can fetch one snapshot from several others at once.
   */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Loads one chunk of a `snapshot` into the state. Called on a fresh machine from `create`, once
   * per chunk, in order, before anything else. The machine may keep the chunk. After the last chunk
   * it replaces the current machine, which answers queries until then. If it throws, the current
   * machine stays and the member stops.
   */
  restore(chunk: Uint8Array): void;
  /**
   * Called when this machine replaces the current one: after `restore`, or with `startsOver` when
   * the member has moved to another instance of the group, whose positions start again.
   */
  begins?(startsOver: boolean): void;
  /**
   * Called after the last of several commands that arrived together: the place for work that is
   * expensive per command.
   */
  settled?(): void;
  /**
   * A hash of the state, at most a few hundred bytes: equal exactly where states are equal.
   * Requested now and then; a member whose hash differs from the majority's stops. Without it only
   * results are compared.
   */
  fingerprint?(): Uint8Array;
}

/** One version of a state machine. */
export interface MachineVersion {
  readonly version: number;
  readonly schema: Schema | undefined;
  create(): StateMachine<never, unknown, never, unknown>;
  /** Converts the chunks of a snapshot of the version before. */
  migrate(chunks: Iterable<Uint8Array>): Iterable<Uint8Array>;
}

/**
 * The peers that may read and write the state of a group, beside knowing its key. Each member checks the others. Peers
 * without the right to write can only be observers, and their commands are refused.
 */
export interface GroupPolicy {
  readonly read?: PeerRule;
  /** Also needs the right to read. */
  readonly write?: PeerRule;
}

/** The declaration of a state machine that all members import. */
export interface MachineDefinition<
  Command = unknown,
  Result = unknown,
  Query = unknown,
  Answer = unknown,
  Input = Command,
> {
  readonly name: string;
  /** Exists only for the compiler, to carry the input type of the commands' schema. */
  "~execute"?(command: Input): void;
  /** A part of the group's id: members with different signatures are in different groups. */
  readonly signature: string;
  readonly command: {
    readonly codec: Codec<Command>;
    readonly schema: Schema<Command> | undefined;
  };
  readonly result: {
    readonly codec: Codec<Result>;
    /** True if two results are equivalent though their bytes may differ. */
    readonly isSame?: ((one: Result, other: Result) => boolean) | undefined;
  };
  /** The versions of the machine, the first one first. */
  readonly versions: readonly MachineVersion[];
  /** True if commands of one turn of the event loop can share a log position. */
  readonly sharesPositions?: boolean;
  /** Rules for the peers that may read and write the state, beside knowing the key of the group. Default: all who know it. */
  readonly allow?: GroupPolicy;
  /** A machine in its initial state. */
  create(): StateMachine<Command, Result, Query, Answer>;
  /** Opens the machine in files. Members whose storage has a folder use it instead of `create`. */
  open?(files: MachineFiles): Promise<PersistentMachine<Command, Result, Query, Answer>>;
}

const rejectionBrand = /* @__PURE__ */ Symbol.for("mosaik.rejection");

/** An error for `apply` to throw: refuses the command with a reason, on every member alike. */
export class Rejection extends Error {
  override readonly name: string = "Rejection";
  /** The reason, cut to 1,024 characters. */
  readonly reason: string;

  constructor(reason: string) {
    super(reason);
    this.reason = reason.slice(0, 1_024);
    Object.defineProperty(this, rejectionBrand, { value: true });
  }

  /** Also recognises a second copy of this class: after a hot reload, a machine may have another copy than its node. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class after `instanceof`, which may be a subclass
    if (this !== Rejection) return super[Symbol.hasInstance](value);
    return rejectionBrand in Object(value);
  }
}
