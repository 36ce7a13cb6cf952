import type { PeerRule } from "@mosaik/discovery";
import type { Codec, Schema } from "@mosaik/primitives";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";
import type { StateMachine } from "./state-machine.ts";

/** One version of a state machine. */
export interface MachineVersion {
  /** The version's number. */
  readonly version: number;
  /** The schema of this version's commands, if it has one. */
  readonly schema: Schema | undefined;
  /** True if its state is plain data, which its machines have as `state`. Otherwise they write their own snapshots. */
  readonly isPlain: boolean;
  /** Creates a machine of this version in its initial state. */
  create(): StateMachine<never, unknown, never, unknown>;
  /** Creates a machine of this version from the plain state or the chunks of the previous version. */
  migrate(previous: object): StateMachine<never, unknown, never, unknown>;
}

/**
 * Which of the peers that know a group's key may read and write its state. Each member checks the
 * other members. A peer that may not write can only be an observer, and its commands are refused.
 */
export interface GroupPolicy {
  /** The peers that may read the state. Default: all. */
  readonly read?: PeerRule;
  /** The peers that may execute commands. They must also pass `read`. Default: all. */
  readonly write?: PeerRule;
}

/**
 * The definition of a state machine, which all members import. Create it with
 * {@link defineMachine}.
 */
export interface MachineDefinition<
  Command = unknown,
  Result = unknown,
  Query = unknown,
  Answer = unknown,
  Input = Command,
> {
  /** The machine's name. */
  readonly name: string;
  /** Exists only for the compiler, to carry the input type of the commands' schema. */
  "~execute"?(command: Input): void;
  /**
   * The first version and the codecs, as text. A machine can only continue a state that was written
   * under the same name and signature.
   */
  readonly signature: string;
  /** How commands are encoded and validated. */
  readonly command: {
    readonly codec: Codec<Command>;
    readonly schema: Schema<Command> | undefined;
  };
  /** How results are encoded. */
  readonly result: { readonly codec: Codec<Result> };
  /** The versions of the machine, oldest first. */
  readonly versions: readonly MachineVersion[];
  /** Which of the peers that know the key may read and write the state. Default: all of them. */
  readonly allow?: GroupPolicy;
  /** @internal True for the machine of the key space, as in its options. */
  readonly isBuiltIn?: boolean;
  /** The peer on whose behalf a member has sent a command, if any. */
  authorOf?(command: Command): string | undefined;
  /** Creates a machine in its initial state. */
  create(): StateMachine<Command, Result, Query, Answer>;
  /**
   * Opens a machine that keeps its state in files. Members whose storage has a folder call it
   * instead of `create`.
   */
  open?(files: MachineFiles): Promise<PersistentMachine<Command, Result, Query, Answer>>;
}

/** The definition of a machine whose state is plain data. The next version infers the argument of `migrate` from it. */
export interface PlainMachineDefinition<State, Command, Result, Query, Answer, Input = Command>
  extends MachineDefinition<Command, Result, Query, Answer, Input> {
  /** Returns the state before the first command. */
  readonly initial: () => State;
}
