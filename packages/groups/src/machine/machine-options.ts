import type { Codec } from "@mosaik/primitives";
import type { GroupPolicy, MachineDefinition } from "./machine-definition.ts";
import type { MachineFiles, PersistentState } from "./persistent-machine.ts";

/** The options that {@link defineMachine} and {@link defineCustomMachine} share. */
interface CommonMachineOptions<Commands, Apply, Queries, Previous> {
  /**
   * The schemas of commands, by name. A command without a schema takes the type of its handler's second parameter, and
   * is not validated. Only the node that executes a command validates it, and the schema's output is committed, so the
   * codec must support that output. Members apply commands without the schema, which keeps their states equal even if
   * their schemas differ.
   *
   * A command is refused with `INVALID_VALUE` if the codec does not restore an instance in it, such as a `Decimal`,
   * or a `Date` with `jsonCodec`.
   */
  readonly commands?: Commands;
  /**
   * The handlers of commands, by name: `(state, input, context) => result`. A handler changes the state in place,
   * synchronously, and the caller gets a copy of its result. To refuse a command, throw {@link Rejection} before you
   * change anything, because throwing undoes nothing. Any other throw, or a returned promise, gives `HANDLER_FAILED`,
   * and the members report `group.command-failed` for five minutes.
   *
   * Handlers must be **deterministic**: their changes and results may depend only on their arguments. Do not use the
   * clock, random numbers, I/O, or an iteration order that differs between computers.
   */
  readonly apply: Apply;
  /**
   * The handlers of queries, by name: `(state, input) => answer`. They are synchronous, and must not change the state.
   * The caller gets a copy, so the answer must be plain data, and may be a part of the state. Queries can change
   * without a new version.
   *
   * An object that occurs twice in an answer may arrive as two objects.
   */
  readonly query?: Queries;
  /**
   * The version of the machine's behaviour, from 0 to 65,535. Raise it whenever you add or remove a field or a command,
   * or change what a command does. A group that exists refuses a new version without `previous` with `INCOMPATIBLE`.
   * Default: 1.
   */
  readonly version?: number;
  /**
   * The definition of the previous version, for a rolling upgrade. Members of both releases form
   * one group. They follow the previous rules until all of them know this version, and then switch
   * at the same log position. A command is validated by the schema of the version that applies it. A new
   * group begins with the latest version that its members know.
   *
   * Any version may be in force, so the type of a result is the union over all versions that have its name. An input
   * must also suit each earlier handler of that name that has no schema, which includes all queries. It does not compile
   * if such a handler lacks the input or one of its fields: use a new name, or let the earlier query take it too. Only
   * the compiler checks this, and it cannot see the keys of an index signature. If you reuse `apply`, reuse `commands` too.
   */
  readonly previous?: Previous;
  /** Encodes the inputs of commands for the log. It cannot change later. Default: superjson. */
  readonly commandCodec?: Codec;
  /** Encodes results, which members keep in order to answer retries. It cannot change later. Default: superjson. */
  readonly resultCodec?: Codec;
  /**
   * Which of the peers that know the key may read and write the state, for example by
   * `jwtTickets()`. The `allow` rule of `join` applies as well. Default: every peer that knows the
   * key.
   */
  readonly allow?: GroupPolicy;
}

/** What `migrate` gets: the state of a previous version with `initial`, or the chunks of one with `create`. */
type StateOf<Previous> = Previous extends { readonly initial: () => infer State }
  ? State
  : Previous extends MachineDefinition
    ? Iterable<Uint8Array>
    : never;

/** Options of {@link defineMachine} for the usual machine, whose state is plain data. */
export interface PlainMachineOptions<State, Commands, Apply, Queries, Previous>
  extends CommonMachineOptions<Commands, Apply, Queries, Previous> {
  /**
   * Returns the state before the first command. The state may consist of primitives other than symbols, plain objects,
   * arrays, `Map`, `Set`, `Date` and `Uint8Array`. A restored state has the same orders of iteration, and an object that
   * is reachable twice stays one object.
   *
   * Of a byte array, only the bytes are kept: named properties are dropped, and two arrays that shared an
   * `ArrayBuffer` no longer share it.
   */
  readonly initial: () => State;
  /**
   * Gets the state of the previous version, which it may change, and returns the state of this version. If the previous
   * version has `create`, it gets the chunks of its snapshot. It is required if the fields of `initial()` have
   * changed, including those of nested plain objects. Default: the state stays unchanged.
   */
  readonly migrate?: (previous: StateOf<Previous>) => NoInfer<State>;
}

/** Demands `migrate` if the previous state lacks something that the new state has. */
export type NeededMigration<Previous, State> = [StateOf<Previous>] extends [State]
  ? unknown
  : { readonly migrate: (previous: StateOf<Previous>) => State };

/** Options of {@link defineCustomMachine}, for a machine whose state writes its own snapshots. */
export interface CustomMachineOptions<State, Commands, Apply, Queries, Previous>
  extends CommonMachineOptions<Commands, Apply, Queries, Previous> {
  /** Creates the initial state in memory. It must be a {@link CustomState}. */
  readonly create: () => State;
  /**
   * Opens or creates a state in files, which can be larger than memory. Members whose storage has a folder call it
   * instead of `create`. Both kinds of state can be in one group, so they must give the same results, fingerprints and
   * snapshots. You cannot combine `open` with `previous`. Handlers get the type that `create` returns, so let it return
   * an interface that both states implement.
   *
   * If the files are damaged, it must close them and reject with `STORAGE_FAILED` and the detail
   * `corrupt`.
   */
  readonly open?: (files: MachineFiles) => Promise<PersistentState & NoInfer<State>>;
  /**
   * Converts the chunks of a snapshot of the previous version into the chunks that this version's `restore` reads. If
   * the previous version has `initial`, it gets its state. Default: the chunks stay unchanged.
   */
  readonly migrate?: (previous: StateOf<Previous>) => Iterable<Uint8Array>;
}
