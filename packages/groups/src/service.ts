import type { Discovery } from "@mosaik/discovery";
import { allRules, checkRule, PreferredPeers } from "@mosaik/discovery/internal";
import { digest, type GroupId, MosaikError } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  encodeHex,
  hideOptions,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { systemSha256 } from "@mosaik/primitives/system";
import { missingGrant, type ServiceContext, type ServiceFactory } from "@mosaik/transport";
import { withFacts } from "@mosaik/transport/internal";
import { type GroupTuning, groupTimings, lowPriorityFactor } from "./config.ts";
import { describeGroups } from "./diagnostics.ts";
import { type GroupIdentity, type GroupKey, groupIdentity } from "./group-key.ts";
import type { Group, Groups, JoinOptions, MemberWiring, Participation } from "./groups.ts";
import type { GroupRule, MachineDefinition, RawDefinition } from "./machine/machine-definition.ts";
import { checkOutlines, outlinesOf } from "./machine/outline.ts";
import { cannotContinue } from "./machine/signature.ts";
import type { UntypedGroup } from "./member/handle/group-handle.ts";
import type { JoinedGroup } from "./member/joined-group.ts";
import { HelloAcceptor } from "./peers/hello-acceptor.ts";
import { foundersMax, type RaftLimits, raftLimits, settingsProblem } from "./raft/limits.ts";
import type { MemberKind } from "./raft/membership.ts";
import type { NamedFounders } from "./raft/node.ts";
import { volatileStorage } from "./storage/memory/memory-storage.ts";
import { type LogStorage, storageRemedy } from "./storage/port.ts";
import { version } from "./version.ts";
import { GroupProtocol } from "./wire.ts";

/** Options of {@link groups}. */
export interface GroupsOptions {
  /**
   * The storage that `join` uses by default. `"memory"` is short for `memoryStorage()`. Default: none, so the
   * node only observes a group unless `join` is given a storage.
   */
  readonly storage?: LogStorage | "memory";
  /**
   * Replaces the definition of each member by a definition with the same types. The test kit adds its checks with it.
   * @internal
   */
  readonly adaptMachine?: (definition: RawDefinition) => RawDefinition;
  /**
   * Is called when a function of `lead` has thrown. The test kit then skips no time, or its retry would not come.
   * @internal
   */
  readonly onLeadFailure?: () => void;
}

const optionNames: OptionNames<GroupsOptions> = {
  storage: true,
  adaptMachine: true,
  onLeadFailure: true,
};

/**
 * Creates the groups service, for a node that you assemble with `composeNode`. It needs the
 * `discovery` service. A node from `createNode` already has it as `node.groups`.
 *
 * @example
 * ```ts
 * import { discovery } from "@mosaik/discovery";
 *
 * // For states that may be lost. The example of `fileStorage` keeps them on disk.
 * const services = { discovery: discovery(), groups: groups({ storage: "memory" }) };
 * ```
 */
export function groups(
  options: GroupsOptions = {},
): ServiceFactory<Groups, { discovery: Discovery }> {
  checkOptions("groups()", options, hideOptions(optionNames, ["adaptMachine", "onLeadFailure"]));
  checkStorage(options.storage);
  return groupsSpeaking(GroupProtocol, options);
}

/** The service with a given protocol. Tests of upgrades use it to run the members of a later release. */
export function groupsSpeaking(
  protocol: GroupProtocol,
  options: GroupsOptions = {},
): ServiceFactory<Groups, { discovery: Discovery }> {
  return {
    package: { name: "@mosaik/groups", version },
    dependencies: ["discovery"],
    create: (context, { discovery }) => new GroupsService(context, discovery, protocol, options),
  };
}

/** The code of a member, which is loaded when a node first joins a group. */
type MemberCode = typeof import("./member/index.ts");

/** The options of `join` that depend on whether a storage was chosen. */
interface StorageChoice {
  readonly storage: LogStorage;
  readonly participation: Participation;
  /** Replaces the caller's `founders`, if those are ignored. */
  readonly founders?: number | readonly string[];
  /** True if the node would be a member if it had a storage. */
  readonly lacksStorage: boolean;
}

class GroupsService implements Groups {
  readonly storage: LogStorage;
  readonly #memory = volatileStorage();
  readonly #chosenStorage: GroupsOptions["storage"];
  readonly #context: ServiceContext;
  readonly #discovery: Discovery;
  readonly #protocol: GroupProtocol;
  readonly #options: GroupsOptions;
  readonly #memberships = new Map<GroupId, JoinedGroup>();
  readonly #announced = new Map<string, JoinedGroup>();
  readonly #serving: Disposable;
  #code: MemberCode | undefined;
  #closing: Promise<void> | undefined;
  #isTerminated = false;

  constructor(
    context: ServiceContext,
    discovery: Discovery,
    protocol: GroupProtocol,
    options: GroupsOptions,
  ) {
    this.#chosenStorage = options.storage;
    this.storage = this.#storageOf(options.storage);
    this.#context = context;
    this.#discovery = discovery;
    this.#protocol = protocol;
    this.#options = options;
    const reception = new HelloAcceptor(context.clock, (link, hello) => {
      const membership = this.#announced.get(encodeHex(hello.announced));
      if (membership?.bonds) return membership.bonds.accept(link, hello);
      link.close("not-found");
      return undefined;
    });
    describeGroups(context, this.#memberships, systemSha256);
    this.#serving = context.serve(protocol, (link) => reception.accept(link));
    context.lifecycle.onTerminate("hand-over", () => this.#terminate());
  }

  get joined(): readonly GroupId[] {
    return [...this.#memberships.keys()];
  }

  get settled(): boolean {
    return this.joined.every((id) => this.#memberships.get(id)?.present?.status.value.settled);
  }

  get unready(): readonly GroupId[] {
    return [...this.#memberships]
      .filter(([, { readiness, present }]) => readiness && !present?.status.value.ready)
      .map(([id]) => id);
  }

  idOf(key: GroupKey, name: string): GroupId {
    return groupIdentity({ key, name }).id;
  }

  join<Machine extends MachineDefinition>(
    machine: Machine,
    options: JoinOptions,
    wiring: MemberWiring = {},
  ): Promise<Group<Machine>> {
    // A handle passes each call to the schema and the handler from which its types were inferred.
    return this.#joinChecked(machine, options, wiring) as Promise<Group<Machine>>;
  }

  async #joinChecked(
    machine: MachineDefinition,
    given: JoinOptions,
    wiring: MemberWiring,
  ): Promise<UntypedGroup> {
    const isMachine = "~raw" in Object(machine);
    checkType("the first argument", "a definition made by defineMachine()", machine, isMachine);
    checkType("the options of join", "an object with `key`", given, Object(given) === given);
    checkJoinOptions(given);
    checkRule("allow", given.allow);
    const options = { ...given, machine: machine["~raw"], ...this.#storageChoiceOf(given) };
    const limits = limitsOf(options);
    const { name, signature } = options.machine;
    const identity = groupIdentity({ key: options.key, name });
    const { participation, storage } = options;
    const { gate, peer } = this.#context;
    const { grant } = options;
    if (grant !== undefined && gate.checksGrants && !(await gate.decide({ peer }, { grant }))) {
      throw missingGrant(grant);
    }
    if (options.machine.allow) await this.#checkPolicy(options.machine, participation);
    this.#code ??= await this.#context.clock.load(import("./member/index.ts"));
    const code = this.#code;
    for (;;) {
      this.#checkOpen();
      // A member that joined now would be missed by its group in a moment.
      if (this.#isTerminated && !options.machine.isBuiltIn)
        await this.#context.lifecycle.untilExit(options.signal);
      const present = this.#memberships.get(identity.id);
      if (present === undefined) break;
      if (!present.isEnding) {
        const holder = `this node's open member of '${name}'`;
        if (present.signature !== signature)
          throw cannotContinue(holder, present.signature, signature);
        checkOutlines(holder, present.outlines, outlinesOf(options.machine));
      }
      if (present.storage !== storage || present.participation !== participation) {
        const message =
          "this node has already joined the group with another storage or participation";
        throw new MosaikError("ALREADY_EXISTS", message);
      }
      if (present.readiness !== (options.readiness ?? true) && !present.isEnding) {
        const message = `this node has already joined the group with \`readiness: ${present.readiness}\`: pass the same value`;
        throw new MosaikError("ALREADY_EXISTS", message);
      }
      if (!present.isEnding) return this.#handle(code, present, options, identity, limits);
      await present.ended;
    }
    const membership = this.#begin(code, options, identity, limits, participation, wiring);
    return this.#handle(code, membership, options, identity, limits);
  }

  #storageOf(chosen: GroupsOptions["storage"]): LogStorage {
    return chosen === undefined || chosen === "memory" ? this.#memory : chosen;
  }

  /** A node without a chosen storage observes. As a founder, it would decide that the whole group lives in memory. */
  #storageChoiceOf(given: JoinOptions): StorageChoice {
    const { storage: chosen = this.#chosenStorage, participation = usualParticipation } = given;
    const storage = this.#storageOf(chosen);
    if (chosen !== undefined) return { storage, participation, lacksStorage: false };
    const lacksStorage = participation !== "observer";
    if (lacksStorage && given.participation !== undefined) {
      throw new TypeError(
        `the participation "${participation}" needs a storage, and none was chosen: ${storageRemedy}`,
      );
    }
    return { storage, participation: "observer", founders: raftLimits.founders, lacksStorage };
  }

  close(): Promise<void> {
    this.#closing ??= this.#end();
    return this.#closing;
  }

  /** Ends the members of the application's groups. A data node ends its own members in a later step. */
  async #terminate(): Promise<void> {
    this.#isTerminated = true;
    const ending = [...this.#memberships.values()].filter(({ isBuiltIn }) => !isBuiltIn);
    await Promise.all(ending.map((one) => one.terminate()));
  }

  async #end(): Promise<void> {
    await Promise.all([...this.#memberships.values()].map((one) => one.end()));
    this.#serving[Symbol.dispose]();
  }

  /** Others would refuse this node: it says so itself. */
  async #checkPolicy(
    { name, allow = {} }: Pick<RawDefinition, "name" | "allow">,
    participation: Participation,
  ): Promise<void> {
    const me = { ...this.#discovery.catalog.value.me, rttMs: 0 };
    for (const right of ["read", "write"] as const) {
      const needed = { rule: allow[right], needsUntil: true };
      if (needed.rule === undefined || (await this.#context.gate.decide(me, needed, "new")))
        continue;
      // An observer need not write. It has asked all the same, so that its commands can be refused at once.
      if (right === "write" && participation === "observer") continue;
      const remedy = right === "write" ? "; join as an observer to read only" : "";
      const reason =
        this.#context.gate.explain(me, needed) ??
        `it lacks what \`allow.${right}\` asks for, such as a ticket${remedy}`;
      const message = `this node may not ${right} the group of "${name}": ${reason}`;
      throw new MosaikError("NOT_ALLOWED", message);
    }
  }

  #begin(
    code: MemberCode,
    options: JoinOptions & { readonly machine: RawDefinition } & StorageChoice,
    identity: GroupIdentity,
    limits: RaftLimits,
    participation: Participation,
    { givesWay, placed, isolatedUntil, logFacts }: MemberWiring,
  ): JoinedGroup {
    const { storage, machine, allow, prefer } = options;
    const definition: RawDefinition = this.#options.adaptMachine?.(machine) ?? machine;
    const preferred = prefer === undefined ? undefined : new PreferredPeers(prefer);
    const read = allRules(definition.allow?.read, allow) as GroupRule | undefined; // the gate asks its parts
    const context = withFacts(this.#context, logFacts);
    const membership: JoinedGroup = new code.JoinedGroup({
      context,
      storage,
      participation,
      group: identity.id,
      machineName: definition.name,
      isBuiltIn: definition.isBuiltIn === true,
      signature: definition.signature,
      outlines: outlinesOf(definition),
      level: this.#protocol.version,
      machineLevel: definition.latestLevel,
      openMachine: definition.open,
      givesWay,
      readiness: options.readiness ?? true,
      hash: systemSha256,
      create: ({ log, stored, crashNote, resultsNote }, predecessor, joinsOnly, listener) =>
        new code.GroupNode({
          context,
          discovery: this.#discovery,
          protocol: this.#protocol,
          identity,
          definition,
          kind: kindOf(participation),
          named: this.#named(options.founders),
          isVolatile: !storage.durable,
          lacksStorage: options.lacksStorage,
          predecessor,
          joinsOnly,
          listener,
          work: membership.work,
          placed,
          isolatedUntil,
          limits,
          allow: { ...definition.allow, ...(read && { read }) },
          grant: options.grant,
          acceptChangedResults: options.acceptChangedResults,
          ...(preferred && { preferred }),
          storage: log,
          stored,
          crashNote,
          resultsNote,
          hash: systemSha256,
        }),
      over: () => {
        this.#memberships.delete(identity.id);
        this.#announced.delete(identity.announced);
        search[Symbol.dispose]();
      },
    });
    const search = this.#discovery.holdSearch("group.member", identity.announced);
    this.#memberships.set(identity.id, membership);
    this.#announced.set(identity.announced, membership);
    return membership;
  }

  async #handle(
    code: MemberCode,
    membership: JoinedGroup,
    { machine, signal }: JoinOptions & { readonly machine: RawDefinition },
    identity: GroupIdentity,
    limits: RaftLimits,
  ): Promise<UntypedGroup> {
    const release = membership.retain();
    try {
      const member = await membership.opened;
      await member.machine.startup.done;
      return new code.GroupHandle({
        onLeadFailure: this.#options.onLeadFailure,
        id: identity.id,
        definition: machine,
        commandBytesMax: limits.commandBytesMax,
        context: this.#context,
        group: membership,
        release,
        signal,
      });
    } catch (error) {
      await release();
      if (membership.isTerminated) await this.#context.lifecycle.untilExit(signal);
      throw error;
    }
  }

  /** The named founders, and this node's name among them: its peer id or a tag. */
  #named(founders: number | readonly string[] | undefined): NamedFounders | undefined {
    if (founders === undefined || typeof founders === "number") return undefined;
    const names = [...founders].sort();
    const own = new Set([this.#context.peer, ...this.#discovery.catalog.value.me.tags]);
    const key = digest("mosaik/group/founders", ...names).slice(0, 32);
    return { key, place: names.findIndex((name) => own.has(name)) + 1 };
  }

  #checkOpen(): void {
    if (this.#closing === undefined) return;
    throw new MosaikError("CLOSED", "the groups service is closed");
  }
}

const joinNames: OptionNames<JoinOptions> = {
  key: true,
  founders: true,
  timings: true,
  storage: true,
  participation: true,
  prefer: true,
  allow: true,
  grant: true,
  acceptChangedResults: true,
  readiness: "boolean",
  signal: true,
  tuning: true,
};
/** The lowest value of each limit that a member can work with. */
const tuningMinima: Readonly<Record<keyof GroupTuning, number>> = {
  minVoters: 1,
  membersMax: 1,
  maxAppendEntries: 1,
  inflightMessagesMax: 1,
  snapshotEntries: 1,
  snapshotTrailing: 0,
  snapshotLogBytes: 1,
  logMemoryBytes: 0,
  heldLogBytes: 0,
  throttledBytesPerSecondMin: 0,
  applyBacklogBytes: 0,
  snapshotTimeoutMs: 1,
  peerFetchEntries: 0,
};
const participations: readonly Participation[] = ["normal", "reluctant", "observer"];

function checkStorage(storage: GroupsOptions["storage"]): void {
  if (storage === undefined || storage === "memory") return;
  const expected = '"memory" or a storage such as fileStorage(directory)';
  checkType("storage", expected, storage, typeof storage?.open === "function");
}

function checkJoinOptions(options: JoinOptions): void {
  checkOptions("join()", options, joinNames);
  checkStorage(options.storage);
  checkOptions("timings", options.timings, groupTimings);
  const known = hideOptions(tuningMinima, [
    "membersMax",
    "inflightMessagesMax",
    "snapshotTrailing",
    "logMemoryBytes",
    "heldLogBytes",
    "throttledBytesPerSecondMin",
    "applyBacklogBytes",
    "peerFetchEntries",
  ]);
  checkOptions("the tuning of a group", options.tuning, known);
  for (const [name, min] of Object.entries(tuningMinima)) {
    const value = options.tuning?.[name as keyof GroupTuning]; // a key of the table
    if (value !== undefined && value !== Number.POSITIVE_INFINITY) checkInteger(name, value, min);
  }
  const { participation, acceptChangedResults: code = "" } = options;
  checkType(
    "acceptChangedResults",
    "the code from the error of `join`",
    code,
    typeof code === "string",
  );
  // A misspelt "observer" would otherwise vote.
  if (participation !== undefined && !participations.includes(participation)) {
    throw new RangeError(
      `unknown participation "${participation}": expected ${participations.join(", ")}`,
    );
  }
}

function kindOf(participation: Participation): MemberKind {
  return participation === "observer" ? participation : "data";
}

type Limiting = Pick<JoinOptions, "timings" | "tuning"> & StorageChoice;

/** Browser tabs come and go: by default they observe. */
const usualParticipation: Participation = "document" in globalThis ? "observer" : "normal";

function foundersOf({ founders, storage, participation }: Limiting): number {
  if (founders === undefined && storage.durable && kindOf(participation) === "data") {
    throw new TypeError(
      "a group with durable storage needs `founders`: the number of members that bootstrap it " +
        "(3 for three machines), or their names (peer ids or tags)",
    );
  }
  if (founders === undefined || typeof founders === "number")
    return founders ?? raftLimits.founders;
  if (new Set(founders).size === founders.length && founders.every(isName)) return founders.length;
  throw new RangeError("`founders` must be different, non-empty names: each names one node");
}

function isName(name: unknown): boolean {
  return typeof name === "string" && name.length > 0;
}

/** Leaves out the values that are `undefined`, so that they do not replace defaults. */
function definedOf<Values extends object>(values: Values | undefined): Partial<Values> {
  const defined = Object.entries(values ?? {}).filter(([, value]) => value !== undefined);
  return Object.fromEntries(defined) as Partial<Values>; // some of the same entries
}

function limitsOf(options: Limiting): RaftLimits {
  const limits: RaftLimits = {
    ...raftLimits,
    ...definedOf(options.timings),
    ...definedOf(options.tuning),
    founders: foundersOf(options),
    electionTimeoutFactor: options.participation === "reluctant" ? lowPriorityFactor : 1,
  };
  checkInteger("maxAppendEntries", limits.maxAppendEntries, 1, raftLimits.fetchEntriesMax);
  const { founders, minVoters } = limits;
  for (const count of [founders, minVoters]) {
    if (!Number.isInteger(count) || count < 1 || count > foundersMax) {
      throw new RangeError(
        `founders and minVoters must be integers from 1 to ${foundersMax}, got ${count}`,
      );
    }
  }
  const maxVoters = Math.max(limits.maxVoters, founders, minVoters);
  const problem = settingsProblem({ ...limits, maxVoters });
  if (problem !== undefined) throw new RangeError(problem);
  return { ...limits, maxVoters };
}
