import type { PeerDecision, PeerInfo } from "@mosaik/discovery";
import type { Codec } from "@mosaik/primitives";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";
import type { StateMachine } from "./state-machine.ts";

/** One version of a state machine. */
export interface MachineVersion {
  /** The version's number. */
  readonly version: number;
  /** The names of its commands and queries. */
  readonly names: Readonly<Record<"command" | "query", readonly string[]>>;
  /**
   * What may not change without a new version: the field paths of `initial()` and the names of the commands, both
   * sorted. A machine with `open` cannot have a second version, so it has no outline.
   */
  readonly outline:
    | { readonly fields: readonly string[]; readonly commands: readonly string[] }
    | undefined;
  /** True if its state is plain data, which its machines have as `state`. Otherwise they write their own snapshots. */
  readonly isPlain: boolean;
  /** Validates and encodes a command. @throws `INVALID_VALUE` if this version does not accept it. */
  encode(command: unknown): Uint8Array;
  /** Creates a machine of this version in its initial state. */
  create(): StateMachine<never, unknown, never, unknown>;
  /** Creates a machine of this version from the plain state or the chunks of the previous version. */
  migrate(previous: object): StateMachine<never, unknown, never, unknown>;
}

/**
 * A rule of a group. It is like a `PeerRule`, but if it returns a promise, that must give `false` or
 * `{ until }`, and a bare `true` refuses the peer. While the rule throws or hangs, a peer stays up to
 * the `until` of its last answer.
 *
 * @example
 * ```ts
 * import type { GroupRule } from "mosaik";
 *
 * const subscribers = await node.open(defineMap("subscribers", { schema: z.string() }));
 * const isSubscriber: GroupRule = async ({ peer }, now) =>
 *   (await subscribers.has(peer)) && { until: new Date(now + 3_600_000) };
 * ```
 */
export type GroupRule = (
  peer: PeerInfo,
  now: number,
) => PeerDecision | PromiseLike<Exclude<PeerDecision, true>>;

/**
 * Which of the peers that know a group's key may read and write its state. Each member checks the
 * other members. A peer that may not write can only be an observer, and its commands are refused.
 */
export interface GroupPolicy {
  /** The peers that may read the state. Default: all. */
  readonly read?: GroupRule;
  /** The peers that may execute commands. They must also pass `read`. Default: all. */
  readonly write?: GroupRule;
}

/**
 * The definition of a state machine, which all members import. Create it with {@link defineMachine}. The next version
 * can reuse its schemas and handlers, as in `apply: { ...Seats.apply, swap }`.
 */
export interface MachineDefinition<
  Commands = Readonly<Record<never, never>>,
  Apply = Readonly<Record<string, unknown>>,
  Queries = Readonly<Record<string, unknown>>,
  Previous = unknown,
> {
  /** The machine's name. */
  readonly name: string;
  /** The schemas of its commands. */
  readonly commands: Commands;
  /** The handlers of its commands. */
  readonly apply: Apply;
  /** The handlers of its queries. */
  readonly query: Queries;
  /** The definition of the previous version, if there is one. */
  readonly previous: Previous;
  /** @internal */
  readonly "~raw": RawDefinition;
}

/** The definition of a machine whose state is plain data. The next version infers the argument of `migrate` from it. */
export interface PlainMachineDefinition<State, Commands, Apply, Queries, Previous>
  extends MachineDefinition<Commands, Apply, Queries, Previous> {
  /** Returns the state before the first command. */
  readonly initial: () => State;
}

/** A machine as a member runs it. A member does not look into commands and queries, so it knows nothing of their names. */
export interface RawDefinition<
  Command = unknown,
  Result = unknown,
  Query = unknown,
  Answer = unknown,
> {
  /** The machine's name. */
  readonly name: string;
  /**
   * The first version and the codecs, as text. A machine can only continue a state that was written
   * under the same name and signature.
   */
  readonly signature: string;
  /** How commands are encoded. */
  readonly command: { readonly codec: Codec<Command> };
  /** How results are encoded. */
  readonly result: { readonly codec: Codec<Result> };
  /** The versions of the machine, oldest first. */
  readonly versions: readonly MachineVersion[];
  /** Which of the peers that know the key may read and write the state. Default: all of them. */
  readonly allow?: GroupPolicy;
  /** True for the machine of the key space. It never changes what it has handed out, so nothing is copied for it. */
  readonly isBuiltIn?: boolean;
  /**
   * The latest level of the rules that this release knows, for a machine that has levels instead of versions (R20).
   * Such a machine has `level` and `raiseLevel`.
   */
  readonly latestLevel?: number;
  /**
   * Returns the id of the peer on whose behalf a member has sent a command. A member that halts because
   * the command ends its process names that peer. Default: it names the member that sent the command.
   */
  authorOf?(command: Command): string | undefined;
  /**
   * Returns the message for a member whose replay has given other results up to a position than it gave before.
   * Default: a message for the author of the machine, who can raise its version or accept the new results.
   */
  explainChangedResults?(position: number): string;
  /** Creates a machine in its initial state. */
  create(): StateMachine<Command, Result, Query, Answer>;
  /**
   * Opens a machine that keeps its state in files. Members whose storage has a folder call it
   * instead of `create`.
   */
  open?(files: MachineFiles): Promise<PersistentMachine<Command, Result, Query, Answer>>;
}
