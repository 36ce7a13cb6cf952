import { checkPolicy } from "@mosaik/discovery/internal";
import { type Codec, type SchemaOption, superjsonCodec } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  checkType,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type {
  GroupPolicy,
  MachineDefinition,
  MachineVersion,
  PlainMachineDefinition,
} from "./machine-definition.ts";
import { VersionedMachine, withVersionCommands } from "./machine-versions.ts";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";
import { PlainMachine, type PlainMachineRules } from "./plain-machine.ts";
import { signatureOf } from "./signature.ts";
import { asynchronousApply, Rejection, type StateMachine } from "./state-machine.ts";

/** The options of {@link defineMachine} that every kind of machine has. */
interface CommonMachineOptions<Command, Result, Input, Previous> {
  /**
   * The version of the machine's behaviour, from 0 to 65,535. Raise it whenever you change what a
   * command does. A group that exists refuses a new version without `previous` with `INCOMPATIBLE`.
   * Default: 1.
   */
  readonly version?: number;
  /**
   * The definition of the previous version, for a rolling upgrade. Members of both releases form
   * one group. They follow the previous rules until all of them know this version, and then switch
   * at the same log position. A command is validated by the schema of the version that applies it. A new
   * group begins with the latest version that its members know.
   */
  readonly previous?: Previous;
  /**
   * The schema of commands. Only the node that executes a command validates it, and the schema's
   * output is committed, so the codec must support that output. Members apply commands without the
   * schema, which keeps their states equal even if their schemas differ.
   */
  readonly command?: SchemaOption<Command, Input>;
  /** Encodes commands for the log. Default: superjson. */
  readonly commandCodec?: Codec<Command>;
  /** Encodes results, which members keep in order to answer retries. Default: superjson. */
  readonly resultCodec?: Codec<Result>;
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
  : Previous extends PreviousMachine
    ? Iterable<Uint8Array>
    : never;

/** Options of {@link defineMachine} for the usual machine, whose state is plain data. */
export interface PlainMachineOptions<
  State extends object,
  Command,
  Result,
  Query,
  Answer,
  Input = Command,
  Previous = undefined,
> extends CommonMachineOptions<Command, Result, Input, Previous>,
    PlainMachineRules<State, Command, Result, Query, Answer> {
  /**
   * Gets the state of the previous version, which it may change, and returns the state of this version. If the previous
   * version has `create`, it gets the chunks of its snapshot. Default: the state stays unchanged.
   */
  readonly migrate?: (previous: StateOf<Previous>) => NoInfer<State>;
}

/** Demands `migrate` if the previous state lacks something that the new state has. */
type NeededMigration<Previous, State> = [StateOf<Previous>] extends [State]
  ? unknown
  : { readonly migrate: (previous: StateOf<Previous>) => State };

/** Options of {@link defineMachine} for a machine that writes its own snapshots. */
export interface MachineOptions<
  Command,
  Result,
  Query,
  Answer,
  Input = Command,
  Previous = PreviousMachine,
> extends CommonMachineOptions<Command, Result, Input, Previous> {
  /**
   * Converts the chunks of a snapshot of the previous version into the chunks that this version's `restore` reads. If
   * the previous version has `initial`, it gets its state. Default: the chunks stay unchanged.
   */
  readonly migrate?: (previous: StateOf<Previous>) => Iterable<Uint8Array>;
  /**
   * True for the machine of the key space. It never changes what it has handed out, so nothing is copied for it. Its
   * rules change only with a feature level in the log, so its results are not stored.
   * @internal
   */
  readonly isBuiltIn?: boolean;
  /**
   * Returns the id of the peer on whose behalf a member has sent a command. A member that halts because
   * the command ends its process names that peer. Default: it names the member that sent the command.
   * @internal
   */
  readonly authorOf?: (command: Command) => string | undefined;
  /** Creates an in-memory machine in its initial state. */
  readonly create: () => StateMachine<Command, Result, Query, Answer>;
  /**
   * Opens or creates a machine that keeps its state in files, for a state that is larger than
   * memory. Members whose storage has a folder call it instead of `create`. Both kinds of machine
   * can be in one group, so they must give the same results, fingerprints and snapshots. You cannot
   * combine `open` with `previous`.
   *
   * If the files are damaged, it must close them and reject with `STORAGE_FAILED` and the detail
   * `corrupt`.
   */
  readonly open?: (
    files: MachineFiles,
  ) => Promise<PersistentMachine<Command, Result, Query, Answer>>;
}

type AnyPlainOptions = PlainMachineOptions<
  object,
  unknown,
  unknown,
  unknown,
  unknown,
  unknown,
  PreviousMachine
>;
type AnyOwnOptions = MachineOptions<unknown, unknown, unknown, unknown>;
type AnyOptions = Partial<Omit<AnyPlainOptions & AnyOwnOptions, "migrate">> & {
  readonly migrate?: (previous: object) => object;
};

const machineOptions: OptionNames<AnyOptions> = {
  initial: true,
  apply: true,
  query: true,
  create: true,
  open: true,
  command: true,
  version: true,
  previous: true,
  migrate: true,
  commandCodec: true,
  resultCodec: true,
  allow: true,
  authorOf: true,
  isBuiltIn: "boolean",
};

/**
 * Defines a state machine that writes its own snapshots, for a state that is very large or is not plain data.
 *
 * @throws The errors of the usual form, or `TypeError` if `open` is combined with `previous`.
 * @example
 * ```ts
 * const Counter = defineMachine("counter", {
 *   command: z.object({ add: z.number() }),
 *   create: () => {
 *     let total = 0;
 *     return {
 *       apply: ({ add }) => (total += add),
 *       query: (_: "total") => total,
 *       snapshot: () => [new TextEncoder().encode(String(total))],
 *       restore: (chunk) => void (total = Number(new TextDecoder().decode(chunk))),
 *     };
 *   },
 * });
 * ```
 */
export function defineMachine<
  Command,
  Result,
  Query,
  Answer,
  Input = Command,
  Previous extends PreviousMachine = PreviousMachine,
>(
  name: string,
  options: MachineOptions<Command, Result, Query, Answer, Input, Previous>,
): MachineDefinition<Command, Result, Query, Answer, Input>;
/**
 * Defines a state machine. This starts nothing: all members import the definition and pass it to
 * {@link Groups.join}.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or the version is not an
 * integer from 0 to 65,535 that is higher than the previous version.
 * @throws `TypeError` if a function is missing, `apply` is asynchronous, or the previous version has another name or
 * codec.
 * @example
 * ```ts
 * const Counter = defineMachine("counter", {
 *   command: z.object({ add: z.number() }),
 *   initial: () => ({ total: 0 }),
 *   apply: (state, { add }) => (state.total += add),
 *   query: (state, _: "total") => state.total,
 * });
 * ```
 */
export function defineMachine<
  State extends object,
  Command,
  Result,
  Query,
  Answer,
  Input = Command,
  Previous extends PreviousMachine | undefined = undefined,
>(
  name: string,
  options: PlainMachineOptions<State, Command, Result, Query, Answer, Input, Previous> &
    NoInfer<NeededMigration<Previous, State>>,
): PlainMachineDefinition<State, Command, Result, Query, Answer, Input>;
export function defineMachine(name: string, given: object): MachineDefinition {
  const options: AnyOptions = given;
  const known = hideOptions(machineOptions, ["authorOf", "isBuiltIn"]);
  checkDefineArguments("defineMachine", name, options, known);
  checkPolicy("allow", options.allow, { read: true, write: true });
  const { version = 1 } = options;
  if (name.length === 0 || name.length > 128) {
    throw new RangeError("a machine's name must have 1 to 128 characters");
  }
  checkInteger("the version of a machine", version, 0, 0xffff);
  const { previous, initial, open, isBuiltIn = false } = options;
  const codecOf = (own: Codec<unknown> | undefined): Codec<unknown> =>
    own === undefined || isBuiltIn ? (own ?? superjsonCodec) : copyingBytes(own);
  const codec = codecOf(options.commandCodec);
  const resultCodec = codecOf(options.resultCodec);
  if (open !== undefined && previous !== undefined) {
    throw new TypeError(
      `the machine "${name}" has \`open\` and \`previous\`, but a state in files cannot be migrated in one step: keep the version, and switch the rules with a command of your own`,
    );
  }
  const earlier = previous?.versions ?? [];
  checkPrevious(previous, { name, version, codecs: [codec.id, resultCodec.id] });
  const form = options.create ? ownForm(name, options) : plainForm(name, options);
  if (previous && earlier.at(-1)?.isPlain !== form.isPlain && options.migrate === undefined) {
    throw new TypeError(
      `the machine "${name}" changes between \`create\` and \`initial\`, so it needs \`migrate\` to convert between chunks and a state`,
    );
  }
  const versions = [...earlier, { version, schema: options.command, ...form }];
  return {
    name,
    signature: previous?.signature ?? signatureOf(version, codec.id, resultCodec.id),
    command: { codec: withVersionCommands(codec), schema: options.command },
    result: { codec: resultCodec },
    versions,
    ...(options.allow && { allow: options.allow }),
    ...(options.authorOf && { authorOf: options.authorOf }),
    create: () => new VersionedMachine(versions),
    ...(open && { open }),
    ...(initial && { initial }),
    isBuiltIn,
  };
}

type MachineForm = Pick<MachineVersion, "isPlain" | "create" | "migrate">;

function plainForm(name: string, options: AnyOptions): MachineForm {
  const { initial, apply, query, open, migrate = (state) => state } = options;
  if (!initial || !apply || !query || open) throw mixedForms(name);
  const rules = { initial, apply, query };
  for (const [option, value] of Object.entries(rules))
    checkType(option, "a function", value, typeof value === "function");
  checkSynchronous(name, rules);
  return {
    isPlain: true,
    create: () => new PlainMachine(rules, initial()),
    migrate: (previous) => new PlainMachine(rules, migrate(previous)),
  };
}

function ownForm(name: string, options: AnyOptions): MachineForm {
  const { initial, apply, query, create, migrate = (chunks) => chunks } = options;
  if (initial || apply || query || !create) throw mixedForms(name);
  return {
    isPlain: false,
    create: () => checkSynchronous(name, create()),
    migrate: (previous) => {
      const machine = checkSynchronous(name, create());
      const chunks = migrate(previous) as Iterable<Uint8Array>; // as `MachineOptions` demands
      for (const chunk of chunks) machine.restore(chunk);
      return machine;
    },
  };
}

function mixedForms(name: string): TypeError {
  return new TypeError(
    `the machine "${name}" needs either \`initial\`, \`apply\` and \`query\`, or else \`create\` with an optional \`open\``,
  );
}

/** Refuses an `async` function before it has run. The replica refuses a promise that another function returns. */
function checkSynchronous<Machine extends { readonly apply: object }>(
  name: string,
  machine: Machine,
): Machine {
  if (Reflect.get(machine.apply, Symbol.toStringTag) !== "AsyncFunction") return machine;
  throw asynchronousApply(name);
}

/** The values of a codec may share memory with their bytes, which would tie the caller, the log and the state together. */
function copyingBytes(codec: Codec<unknown>): Codec<unknown> {
  return {
    id: codec.id,
    encode: (value) => new Uint8Array(codec.encode(value)),
    decode: (bytes) => codec.decode(new Uint8Array(bytes)),
  };
}

/** What `previous` needs of an earlier definition. Every result of {@link defineMachine} fits. */
export interface PreviousMachine {
  readonly name: string;
  readonly signature: string;
  readonly command: { readonly codec: { readonly id: string } };
  readonly result: { readonly codec: { readonly id: string } };
  readonly versions: readonly MachineVersion[];
}

function checkPrevious(
  previous: PreviousMachine | undefined,
  { name, version, codecs }: { name: string; version: number; codecs: readonly string[] },
): void {
  if (previous === undefined) return;
  const before = previous.versions.at(-1)?.version ?? 0;
  if (version <= before) {
    throw new RangeError(`the version must be above the previous one, ${before}, got ${version}`);
  }
  const { command, result } = previous;
  const isSame = [command.codec.id, result.codec.id].every((id, at) => id === codecs[at]);
  if (previous.name === name && isSame) return;
  throw new TypeError(`the previous version of "${name}" must have the same name and codecs`);
}

/**
 * A machine without state or commands, for groups that only elect a leader.
 *
 * @example
 * ```ts
 * const election = await node.groups.join({ key, machine: noMachine, founders: [node.peer] });
 * await election.when.isLeader();
 * ```
 */
export const noMachine: MachineDefinition<never, never, never, never> = defineMachine<
  never,
  never,
  never,
  never
>("mosaik/none", {
  create: () => ({
    apply: () => {
      throw new Rejection("this group takes no commands");
    },
    query: () => {
      throw new Rejection("this group answers no queries");
    },
    snapshot: () => [],
    restore: () => {},
  }),
});
