import { checkPolicy } from "@mosaik/discovery";
import {
  type Codec,
  checkDefineArguments,
  checkInteger,
  digest,
  type OptionNames,
  type SchemaOption,
  superjsonCodec,
} from "@mosaik/primitives";
import { VersionedMachine, withVersionCommands } from "./machine-versions.ts";
import type { MachineFiles, PersistentMachine } from "./persistent-machine.ts";
import {
  type GroupPolicy,
  type MachineDefinition,
  type MachineVersion,
  Rejection,
  type StateMachine,
} from "./state-machine.ts";

/** Options of {@link defineMachine}. */
export interface MachineOptions<Command, Result, Query, Answer, Input = Command> {
  /**
   * Version of its behaviour: raise it with every change of what a command does. **A new version without
   * `previous` is another group, which starts empty.** Default: 1.
   */
  readonly version?: number;
  /**
   * The definition of the previous version. Members of both releases form one group: the rules of the
   * previous version apply until all members know this one, and then all switch at the same position.
   * Commands of the previous version must remain valid, since some may be on their way then.
   */
  readonly previous?: PreviousMachine;
  /**
   * Converts the chunks of a snapshot of the previous version into those that `restore` reads. Default:
   * unchanged.
   */
  readonly migrate?: (chunks: Iterable<Uint8Array>) => Iterable<Uint8Array>;
  /**
   * Schema of commands, applied once by the node that executes a command. Its output is what is
   * committed, so the codec must support it. Members apply commands without the schema, so that members with
   * different schemas stay equal.
   */
  readonly command?: SchemaOption<Command, Input>;
  /** Codec of commands. Default: superjson. */
  readonly commandCodec?: Codec<Command>;
  /** Codec of results, which are kept to answer retries. Default: superjson. */
  readonly resultCodec?: Codec<Result>;
  /**
   * True if two results are equivalent. Used to count the results that changed when two instances
   * of a group merged. Default: their bytes are equal.
   */
  readonly sameResult?: (one: Result, other: Result) => boolean;
  /**
   * Rules for the peers that may read and write the state, such as `jwtTickets()`, beside knowing the key of the group.
   * That of `join({ allow })` applies as well. Default: all who know the key.
   */
  readonly allow?: GroupPolicy;
  /**
   * True if commands that one handle is given in the same turn of the event loop may share a log position, as those of
   * a batch do. Each still has its own result. With many commands at a time this takes less than half of the processor
   * time. Default: false, each `execute` has a position of its own.
   */
  readonly sharesPositions?: boolean;
  /** Creates a machine in its initial state, which it keeps in memory. */
  readonly create: () => StateMachine<Command, Result, Query, Answer>;
  /**
   * Opens or creates a machine that keeps its state in files, for states that are larger than memory. Members whose
   * storage has a folder use it instead of `create`. Both kinds must give the same results, fingerprints and snapshots,
   * because they can be members of one group. It cannot be combined with `previous`.
   *
   * If the files are damaged, it rejects with `STORAGE_FAILED` and the detail `corrupt`, and leaves no file open.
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
  sameResult: true,
  allow: true,
  sharesPositions: "boolean",
};

/**
 * Declares a state machine. Creates nothing yet: all members import the declaration.
 *
 * @throws `RangeError` where the name is empty or longer than 128 characters, or the version is not
 * an integer from 0 to 65535 or not above the previous one; `TypeError` where the previous one has another
 * name or codec.
 * @example
 * ```ts
 * import { defineMachine } from "@mosaik/groups";
 * import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives";
 * import { z } from "zod";
 *
 * const Counter = defineMachine("counter", {
 *   command: z.object({ add: z.number() }),
 *   create: () => {
 *     let total = 0;
 *     return {
 *       apply: ({ add }) => (total += add),
 *       query: (_: "total") => total,
 *       snapshot: () => [encodeUtf8(String(total))],
 *       restore: (chunk) => void (total = Number(decodeUtf8(chunk))),
 *     };
 *   },
 * });
 * console.log(Counter.create().apply({ add: 2 }, { position: 1, term: 1 })); // 2
 * ```
 */
export function defineMachine<Command, Result, Query, Answer, Input = Command>(
  name: string,
  options: MachineOptions<Command, Result, Query, Answer, Input>,
): MachineDefinition<Command, Result, Query, Answer, Input> {
  checkDefineArguments("defineMachine", name, options, machineOptions);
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
    result: { codec: resultCodec, isSame: options.sameResult },
    versions,
    ...(options.allow && { allow: options.allow }),
    ...(options.sharesPositions && { sharesPositions: true }),
    create: () => new VersionedMachine(versions),
    ...(open && { open }),
  };
}

/** The parts of an earlier definition that a later one continues. */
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

/** A machine without state or commands: for groups that only elect a leader. */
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
