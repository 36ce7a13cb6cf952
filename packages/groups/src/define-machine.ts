import { checkPolicy } from "@mosaik/discovery/internal";
import { type Codec, digest, type SchemaOption, superjsonCodec } from "@mosaik/primitives";
import {
  checkDefineArguments,
  checkInteger,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { GroupPolicy, MachineDefinition, MachineVersion } from "./machine-definition.ts";
import { VersionedMachine, withVersionCommands } from "./machine-versions.ts";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";
import { Rejection, type StateMachine } from "./state-machine.ts";

/** Options of {@link defineMachine}. */
export interface MachineOptions<Command, Result, Query, Answer, Input = Command> {
  /**
   * The version of the machine's behaviour, from 0 to 65,535. Raise it whenever you change what a
   * command does. **A new version without `previous` is a different group, which starts empty.**
   * Default: 1.
   */
  readonly version?: number;
  /**
   * The definition of the previous version, for a rolling upgrade. Members of both releases form
   * one group. They follow the previous rules until all of them know this version, and then switch
   * at the same log position. Commands of the previous version must remain valid, because some may
   * be in flight at the switch.
   */
  readonly previous?: PreviousMachine;
  /**
   * Converts the chunks of a snapshot of the previous version into the chunks that this version's
   * `restore` reads. Default: the chunks stay unchanged.
   */
  readonly migrate?: (chunks: Iterable<Uint8Array>) => Iterable<Uint8Array>;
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

const machineOptions: OptionNames<MachineOptions<never, never, never, never>> = {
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
};

/**
 * Defines a state machine. This starts nothing: all members import the definition and pass it to
 * {@link Groups.join}.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or the version is not an
 * integer from 0 to 65,535 that is higher than the previous version.
 * @throws `TypeError` if the previous version has another name or codec, or if `open` is combined
 * with `previous`.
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
export function defineMachine<Command, Result, Query, Answer, Input = Command>(
  name: string,
  options: MachineOptions<Command, Result, Query, Answer, Input>,
): MachineDefinition<Command, Result, Query, Answer, Input> {
  const known = hideOptions(machineOptions, ["authorOf"]);
  checkDefineArguments("defineMachine", name, options, known);
  checkPolicy("allow", options.allow, { read: true, write: true });
  const { version = 1 } = options;
  if (name.length === 0 || name.length > 128) {
    throw new RangeError("a machine's name must have 1 to 128 characters");
  }
  checkInteger("the version of a machine", version, 0, 0xffff);
  const codec = options.commandCodec ?? (superjsonCodec as Codec<Command>); // the schema checks the rest
  const resultCodec = options.resultCodec ?? (superjsonCodec as Codec<Result>); // what apply returned
  const { previous, migrate = (chunks) => chunks, create, open } = options;
  if (open !== undefined && previous !== undefined) {
    throw new TypeError(
      `the machine "${name}" has \`open\` and \`previous\`, but a state in files cannot be migrated in one step: keep the version, and switch the rules with a command of your own`,
    );
  }
  const earlier = previous?.versions ?? [];
  checkPrevious(previous, { name, version, codecs: [codec.id, resultCodec.id] });
  const versions = [...earlier, { version, schema: options.command, create, migrate }];
  return {
    name,
    signature:
      previous?.signature ??
      digest("mosaik/machine", name, String(version), codec.id, resultCodec.id),
    command: { codec: withVersionCommands(codec), schema: options.command },
    result: { codec: resultCodec },
    versions,
    ...(options.allow && { allow: options.allow }),
    ...(options.authorOf && { authorOf: options.authorOf }),
    create: () => new VersionedMachine(versions),
    ...(open && { open }),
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
