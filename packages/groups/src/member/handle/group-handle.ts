import {
  type ChangeStream,
  type Condition,
  condition,
  type GroupId,
  isMosaikError,
  MosaikError,
  type PeerId,
  type Watch,
  WatchSource,
} from "@mosaik/primitives";
import {
  abortable,
  checkOptions,
  checkType,
  closeOnAbort,
  inspectable,
  type OptionNames,
  onAbort,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import type { ClientSession, PendingCommand } from "../../client/client-sessions.ts";
import { batchFailed, commandFailed, tooManyPending } from "../../client/sender.ts";
import { batchCommandsMax, commandsMax } from "../../config.ts";
import type {
  Group,
  GroupConditions,
  GroupLeadership,
  GroupStatus,
  QueryOptions,
  QueryResult,
} from "../../groups.ts";
import type { RawDefinition } from "../../machine/machine-definition.ts";
import type { VersionCommand } from "../../machine/machine-versions.ts";
import { checkName, type NamedCall } from "../../machine/named-call.ts";
import { UnsupportedValueError } from "../../machine/plain-state/values.ts";
import { encodeStart, PreparedCommand } from "../../machine/versioned-command.ts";
import { commandFrameSize } from "../../peers/frames.ts";
import type { GroupSettings } from "../../raft/limits.ts";
import { type MemberId, peerOf } from "../../raft/membership.ts";
import type { Placement } from "../../raft/node.ts";
import type { ReadWitnesses, Testimony } from "../../raft/witness.ts";
import type { Outcome } from "../../replica/outcome.ts";
import { MachineUpgrade } from "../applying/machine-upgrade.ts";
import type { GroupNode } from "../group-node.ts";
import type { JoinedGroup } from "../joined-group.ts";
import { lead } from "./lead.ts";
import type { QueriedReplica } from "./shared-queries.ts";
import { watchQuery } from "./watch-query.ts";

type Member = GroupNode<unknown, unknown, NamedCall, unknown>;
type Batch = readonly (readonly [name: string, input?: unknown])[];

/** The members of a handle whose types do not depend on a name. */
export type UntypedGroup = Omit<Group, "execute" | "executeMany" | "feed" | "query" | "watch">;

interface Wait {
  readonly signal?: AbortSignal;
}

const queryNames: OptionNames<QueryOptions> = { consistency: true, signal: true };
const settingNames: OptionNames<GroupSettings> = {
  heartbeatMs: true,
  minElectionMs: true,
  maxElectionMs: true,
  bootstrapDelayMs: true,
  demoteAfterMs: true,
  promoteAfterMs: true,
  minVoters: true,
  maxVoters: true,
};

export interface GroupHandleInit {
  readonly id: GroupId;
  readonly definition: RawDefinition;
  readonly commandBytesMax: number;
  readonly context: ServiceContext;
  /** The joined group, open, with a machine of the definition. */
  readonly group: JoinedGroup;
  /** Releases the member when the handle closes. */
  readonly release: () => Promise<void>;
  readonly onLeadFailure: (() => void) | undefined;
  /** Closes the handle when it aborts. */
  readonly signal: AbortSignal | undefined;
}

export class GroupHandle implements UntypedGroup {
  readonly id: GroupId;
  readonly when: GroupConditions;
  readonly #init: GroupHandleInit;
  readonly #status: WatchSource<GroupStatus>;
  readonly #overview: WatchSource<GroupStatus>;
  readonly #session: ClientSession<unknown>;
  readonly #replacing: Disposable;
  readonly #aborting: Disposable | undefined;
  #following: Disposable[] = [];
  #member: Member;
  /**
   * The member whose status is shown. After a move to another instance the former member stays
   * until the new one has caught up.
   */
  #shown: Member;
  #closing: Promise<void> | undefined;
  /** A closing handle keeps working until its functions of `lead` have ended. */
  #isClosed = false;
  readonly #stopLeading = new AbortController();
  /** The commands that wait until the member knows the version of its group, in the order of their calls. */
  readonly #held: { readonly send: () => void; readonly failed: (error: unknown) => void }[] = [];
  /** What stops the running calls of `lead`, `watch` and `transferLeadership`. */
  readonly #running = new Set<() => void>();
  readonly #machineUpgrade = new MachineUpgrade();
  #isBeginning = false;
  /** Whether a fed command has failed since the last one was applied. An outage then logs only one warning. */
  #hasLostFeed = false;

  constructor(init: GroupHandleInit) {
    const member = init.group.present;
    if (member === undefined) throw closed();
    this.#init = init;
    this.id = init.id;
    this.#member = member;
    this.#shown = member;
    this.#status = new WatchSource(member.status.value);
    this.#overview = new WatchSource(member.status.value);
    this.#session = member.requests.commands.open();
    this.when = conditions(this.#status, () => this.#member.failure);
    this.#follow(member);
    this.#upgrade(); // a member that has replayed its log may be online already
    this.#replacing = init.group.onReplaced((next) => this.#follow(next));
    this.#aborting = closeOnAbort(init.signal, this, init.context.log);
  }

  get me(): MemberId {
    return this.#member.id;
  }

  get status(): Watch<GroupStatus> {
    return this.#status;
  }

  get overview(): Watch<GroupStatus> {
    return this.#overview;
  }

  async execute(name: string, input?: unknown, options?: Wait): Promise<unknown> {
    const outcome = (
      await this.#send("execute()", [[name, input]], options, awaitOutcomes<unknown>)
    )[0];
    if (outcome?.kind === "result") return outcome.result;
    throw commandFailed(outcome ?? { kind: "lost-result" });
  }

  async executeMany(commands: Batch, options?: Wait): Promise<unknown[]> {
    const outcomes = await this.#send("executeMany()", commands, options, awaitOutcomes<unknown>);
    return outcomes.map((outcome) => {
      if (outcome.kind === "result") return outcome.result;
      throw batchFailed(outcome, outcomes);
    });
  }

  feed(name: string, input?: unknown, options?: Wait): Promise<number> {
    return this.#send("feed()", [[name, input]], options, this.#awaitPosition(options?.signal));
  }

  feedMany(commands: Batch, options?: Wait): Promise<number> {
    return this.#send("feedMany()", commands, options, this.#awaitPosition(options?.signal));
  }

  /** A feed resolves before its commit, so only the log can tell of a later failure. */
  #awaitPosition(signal: AbortSignal | undefined): Awaits<unknown, number> {
    return (resolve, reject) => {
      let isAccepted = false;
      return {
        accepted: (position) => {
          isAccepted = true;
          resolve(position);
        },
        applied: () => {
          this.#hasLostFeed = false;
        },
        failed: (error) => {
          if (!isAccepted || signal?.aborted || this.#hasLostFeed) return reject(error);
          this.#hasLostFeed = true;
          const message =
            "commands that feed() has accepted were not confirmed, and may be lost; use execute() to learn the outcome of each";
          this.#init.context.log.warn(message, { group: this.id, error });
        },
      };
    };
  }

  propose(command: unknown, options?: { readonly startsEntry?: boolean }): Promise<unknown> {
    try {
      this.#checkMayWrite();
      const encoded = this.#prepare(command).encode(this.#member.version.present);
      this.#checkSize([encoded]);
      return this.#member.requests.commands.proposer.propose(encoded, options?.startsEntry);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  mayReadWitnessed(witnesses: ReadWitnesses): boolean {
    return !this.#isClosed && this.#member.mayReadWitnessed(witnesses);
  }

  testify(): Testimony | undefined {
    return this.#isClosed ? undefined : this.#member.testimony;
  }

  readBarrier(): Promise<void> | undefined {
    const member = this.#member;
    if (!this.#isClosed && member.mayReadAtOnce) return undefined;
    return new Promise((resolve, failed) => {
      this.#checkOpen();
      if (member.machine.blockedBy) throw member.machine.blockedBy;
      member.requests.reads.read(resolve, failed);
    });
  }

  query(name: string, input?: unknown, options: QueryOptions = {}): Promise<QueryResult<unknown>> {
    return this.#query(name, options, (replica) => replica.query({ name, input }));
  }

  async #query<Value>(
    name: string,
    options: QueryOptions,
    read: (replica: QueriedReplica) => Value,
  ): Promise<QueryResult<Value>> {
    const member = this.#member;
    checkName(member.definition, "query", name);
    checkOptions("query()", options, queryNames);
    const { consistency = "weak", signal } = options;
    // A misspelt "strong" would otherwise read stale data.
    if (consistency !== "weak" && consistency !== "strong") {
      throw new RangeError(`unknown consistency "${consistency}": expected "weak" or "strong"`);
    }
    signal?.throwIfAborted();
    if (this.#init.group.isTerminated) await this.#init.context.lifecycle.untilExit(signal);
    this.#checkOpen();
    const waits = consistency === "strong" || !this.#shown.isReadable;
    if (waits) {
      if (member.machine.blockedBy) throw member.machine.blockedBy;
      const ready = new Promise<void>((resolve, failed) =>
        member.requests.reads.read(resolve, this.#unlessTerminated(failed)),
      );
      await (signal === undefined ? ready : abortable(ready, signal));
      this.#member.caughtUp();
    }
    const shown = waits ? this.#member : this.#shown;
    const staleMs = waits ? 0 : shown.stateAgeMs;
    checkName(shown.definition, "query", name, shown.version.present);
    try {
      return {
        value: read(shown.machine.replica),
        position: shown.machine.position,
        staleMs,
      };
    } catch (cause) {
      if (isMosaikError(cause, "STORAGE_FAILED")) throw cause;
      const why =
        cause instanceof UnsupportedValueError
          ? `the answer cannot be copied: ${cause.message}`
          : `the query "${name}" threw ${String(inspectable(cause))}`;
      throw new MosaikError("HANDLER_FAILED", why, { cause });
    }
  }

  watch(name: string, input?: unknown, options: Wait = {}): ChangeStream<QueryResult<unknown>> {
    checkName(this.#member.definition, "query", name);
    checkOptions("watch()", options, waitOptions);
    return watchQuery({
      join: (ended) => this.#init.group.queries.join({ name, input }, ended),
      ask: (query, signal) => this.#query(name, { signal }, (replica) => query.read(replica)),
      status: this.#status,
      hasChanged: (query, last) => {
        if (this.#member.failure !== undefined) return true;
        try {
          return this.#shown.isReadable && query.read(this.#shown.machine.replica) !== last;
        } catch {
          return true; // `ask` reports it
        }
      },
      link: (stop, ended) => this.#link(stop, ended),
      signal: options.signal,
    });
  }

  lead(run: (leadership: GroupLeadership) => unknown, options: Wait = {}): Promise<never> {
    checkType("the first argument of lead()", "a function", run, typeof run === "function");
    checkOptions("lead()", options, waitOptions);
    const { context } = this.#init;
    const done = lead({
      context,
      group: this,
      work: this.#init.group.work,
      machineName: this.#init.definition.name,
      run,
      onFailure: this.#init.onLeadFailure,
      signal: options.signal,
      link: (stop) => {
        const closing = onAbort(this.#stopLeading.signal, (reason) => stop.abort(reason));
        onAbort(stop.signal, () => closing[Symbol.dispose]());
        return this.#link(stop, options.signal);
      },
    });
    done.catch(ignore); // most callers never wait for it, and closing must not end their process
    return done;
  }

  /** Aborts a controller when a signal aborts, or when this handle or its member begins to close. */
  #link(stop: AbortController, signal: AbortSignal | undefined): Disposable {
    const close = (): void => stop.abort(closed());
    const aborting = onAbort(signal, (reason) => stop.abort(reason));
    const ending = this.#init.group.onEnding(this.#unlessTerminated(close));
    this.#running.add(close);
    if (this.#isClosed) close();
    // A watch that is aborted between two reads is never resumed, so the abort itself must let go.
    onAbort(stop.signal, () => {
      aborting[Symbol.dispose]();
      ending[Symbol.dispose]();
      this.#running.delete(close);
    });
    return { [Symbol.dispose]: close };
  }

  async transferLeadership(to?: PeerId, options: Wait = {}): Promise<void> {
    const isPeer = to === undefined || (typeof to === "string" && !to.includes("#"));
    checkType("the target of transferLeadership()", "a peer id", to, isPeer);
    checkOptions("transferLeadership()", options, waitOptions);
    options.signal?.throwIfAborted();
    await this.#concealingTermination(options.signal, async () => {
      this.#checkMayWrite();
      const stop = new AbortController();
      const { work } = this.#init.group;
      using _linked = this.#link(stop, undefined);
      using _aborting = onAbort(options.signal, (reason) => {
        // The transfer itself aborts the signal of a leader's function.
        if (!isMosaikError(reason) || reason.cause !== work.pauseCause) stop.abort(reason);
      });
      stop.signal.throwIfAborted();
      const caller = { signal: stop.signal, asker: work.caller };
      using _asking = caller.asker && work.addTransfer(caller.asker);
      const { succession } = this.#member;
      await (to === undefined ? succession.giveWay(caller) : succession.transferTo(to, caller));
    });
  }

  place(placement: Placement): void {
    this.#member.place(placement);
  }

  get areMembersCommitted(): boolean {
    return this.#member.areMembersCommitted;
  }

  async configure(settings: Partial<GroupSettings>, options: Wait = {}): Promise<void> {
    checkOptions("a group", settings, settingNames);
    checkOptions("configure()", options, waitOptions);
    const { signal } = options;
    signal?.throwIfAborted();
    await this.#concealingTermination(signal, () => {
      this.#checkOpen();
      const done = this.#member.operator.configure(settings);
      return signal === undefined ? done : abortable(done, signal);
    });
  }

  async leave(options: { readonly deleteFiles?: boolean } = {}): Promise<void> {
    checkOptions("leave()", options, { deleteFiles: "boolean" });
    const { deleteFiles = false } = options;
    await this.#concealingTermination(undefined, () => {
      this.#checkOpen();
      return this.#init.group.leave({ deleteFiles });
    });
    await this.close();
  }

  /** Runs a call, which stays pending instead if its node terminates meanwhile. */
  async #concealingTermination(
    signal: AbortSignal | undefined,
    run: () => Promise<unknown>,
  ): Promise<void> {
    const { group, context } = this.#init;
    try {
      await run();
    } finally {
      if (group.isTerminated) await context.lifecycle.untilExit(signal);
    }
  }

  /** Wraps a callback that tells the program of a failure or an end, which a terminating node conceals. */
  #unlessTerminated<Args extends unknown[]>(
    tell: (...args: Args) => void,
  ): (...args: Args) => void {
    return (...args) => {
      if (!this.#init.group.isTerminated) tell(...args);
    };
  }

  close(): Promise<void> {
    const { work } = this.#init.group;
    const stopped = work.stopped(work.caller, this);
    if (this.#closing !== undefined) return this.#closing;
    // The listeners of the signals that this aborts may call `close()` too.
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closing = promise;
    resolve(this.#end(stopped));
    return promise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #end(stopped: Promise<unknown> | undefined): Promise<void> {
    this.#aborting?.[Symbol.dispose]();
    this.#stopLeading.abort(closed());
    if (stopped !== undefined) await stopped;
    this.#isClosed = true;
    this.#member.requests.commands.end(this.#session, closed());
    for (const stop of this.#running) stop();
    await this.#init.release();
    this.#replacing[Symbol.dispose]();
    this.#unfollow();
    this.#closeStatus();
  }

  #unfollow(): void {
    for (const following of this.#following.splice(0)) following[Symbol.dispose]();
    // After `setLater`, the status is computed when it is read. Read it now, while it still describes the member that
    // this handle is leaving.
    this.#status.set(this.#status.value);
  }

  #closeStatus(): void {
    // A data node closes its own handles, whose status the program can follow.
    if (this.#init.group.isBuiltIn && this.#init.context.lifecycle.isTerminating) return;
    // A closing node ends its members without closing their handles.
    if (this.#init.group.isEnding) this.#aborting?.[Symbol.dispose]();
    this.#status.close();
    this.#overview.close();
  }

  /**
   * Publishes the status of a member. After a replacement the last status stays until the new
   * member is online.
   */
  #follow(member: Member | undefined): void {
    this.#unfollow();
    if (member === undefined) {
      this.#status.set({ ...this.#status.value, isLeader: false });
      this.#overview.set(this.#status.value);
      return;
    }
    this.#member = member;
    const current = (): GroupStatus => member.status.value;
    const show = (): void => {
      this.#status.set(current());
      this.#overview.set(current());
    };
    this.#following = [
      member.overview.subscribe(
        () => {
          show();
          this.#upgrade();
        },
        this.#unlessTerminated(() => this.#closeStatus()),
      ),
      member.onMoved(() => {
        this.#status.setLater(current);
        this.#upgrade();
      }),
    ];
    show();
    void member.requests.serving.then(() => {
      if (this.#member !== member || this.#shown === member) return;
      this.#shown = member;
      this.#status.set({ ...this.#status.value }); // wakes the watches, which now read another state
    });
  }

  /** Takes part in the switch of the group to a later version of the machine. */
  #upgrade(): void {
    const { id, overview } = this.#member;
    const { replica } = this.#member.machine;
    if (replica.versions === undefined || this.#isClosed) return;
    if (this.#member.version.shouldBegin && !this.#isBeginning) void this.#begin();
    const command = this.#machineUpgrade.next(replica.versions, id, overview.value);
    if (command !== undefined) void this.#executeUpgrade(command);
  }

  async #begin(): Promise<void> {
    this.#isBeginning = true;
    await this.#tryExecute(encodeStart(this.#member.version.present));
    this.#isBeginning = false;
  }

  async #executeUpgrade(command: VersionCommand): Promise<void> {
    const isApplied = await this.#tryExecute(this.#member.definition.command.codec.encode(command));
    this.#machineUpgrade.ended(isApplied);
    if (isApplied) this.#upgrade();
  }

  async #tryExecute(encoded: Uint8Array): Promise<boolean> {
    try {
      this.#checkMayWrite();
      await new Promise((resolve, failed) =>
        this.#session.send([encoded], awaitOutcomes(resolve, failed)),
      );
      return true;
    } catch {
      return false; // tried again after the next change of the status
    }
  }

  /** Sends commands; all errors reject the promise. */
  #send<Value>(
    method: string,
    commands: Batch,
    options: Wait | undefined,
    awaits: Awaits<unknown, Value>,
  ): Promise<Value> {
    const signal = options?.signal;
    const done = new Promise<Value>((resolve, reject) => {
      checkOptions(method, options, waitOptions);
      signal?.throwIfAborted();
      if (this.#init.group.isTerminated) return;
      const { work } = this.#init.group;
      const fence = work.callerFence;
      const failed = this.#unlessTerminated((error: unknown) => {
        if (!signal?.aborted) fence?.noteFailure(error);
        reject(error);
      });
      if (fence?.hasLongEnded) work.reportLateCommand(fence.signal.reason);
      if (fence?.signal.aborted) return failed(fence.signal.reason);
      this.#checkMayWrite();
      checkType("a batch", "an array of commands", commands, Array.isArray(commands));
      if (commands.length === 0 || commands.length > batchCommandsMax) {
        throw new RangeError(`a batch must have 1 to ${batchCommandsMax} commands`);
      }
      const calls = commands.map((pair) => this.#callOf(pair));
      const prepared = calls.map((call) => this.#prepare(call));
      const send = (): void => {
        const { definition } = this.#member;
        const presentVersion = this.#member.version.present;
        for (const { name } of calls) checkName(definition, "command", name, presentVersion);
        this.#session.send(this.#encode(prepared), awaits(resolve, failed), signal, fence?.signal);
      };
      if (this.#held.length === 0 && this.#member.version.isKnown) return send();
      if (this.#held.length >= commandsMax) throw tooManyPending(method);
      if (this.#held.push({ send, failed }) > 1) return;
      // A read ends when the member has caught up, or fails as a command would without a leader.
      this.#member.requests.reads.read(
        () => this.#releaseHeld(),
        (error) => this.#releaseHeld(error),
      );
    });
    return signal === undefined ? done : abortable(done, signal);
  }

  #checkSize(encoded: readonly Uint8Array[]): void {
    const bytes = commandFrameSize(encoded);
    if (bytes <= this.#init.commandBytesMax) return;
    const message = `the commands have ${bytes} bytes, at most ${this.#init.commandBytesMax} are allowed; for more, see the recipe "Commit a large block in parts" in docs/guides/group-data.md`;
    throw new MosaikError("TOO_LARGE", message, { data: { bytes } });
  }

  #releaseHeld(failure?: MosaikError): void {
    for (const { send, failed } of this.#held.splice(0)) {
      try {
        if (failure) throw failure;
        this.#checkMayWrite();
        send();
      } catch (error) {
        failed(error);
      }
    }
  }

  #callOf(pair: Batch[number]): NamedCall {
    const isPair = Array.isArray(pair) && pair.length <= 2;
    checkType("each command of a batch", "a pair of name and input", pair, isPair);
    const [name, input] = pair;
    checkName(this.#member.definition, "command", name);
    return { name, input };
  }

  #prepare(command: unknown): PreparedCommand {
    const { definition, version } = this.#member;
    return new PreparedCommand(definition, command, version.oldest);
  }

  #encode(commands: readonly PreparedCommand[]): Uint8Array[] {
    const presentVersion = this.#member.version.present;
    const complete = commands.map((command) => command.encode(presentVersion));
    if (commandFrameSize(complete) <= this.#init.commandBytesMax) return complete;
    // An upgrade must not halve the limit, so large commands go without their variants for other versions.
    const reduced = commands.map((command) => command.encode(presentVersion, true));
    this.#checkSize(reduced);
    return reduced;
  }

  #checkMayWrite(): void {
    this.#checkOpen();
    if (this.#member.machine.blockedBy) throw this.#member.machine.blockedBy;
    if (!this.#member.bonds.mayWrite) {
      const message = `this node may not write the group of "${this.#init.definition.name}": it lacks what \`allow.write\` asks for, such as a ticket`;
      throw new MosaikError("NOT_ALLOWED", message);
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw closed();
    const { failure } = this.#member;
    if (failure !== undefined) throw failure;
  }
}

/** The callbacks of a call, which settle its promise. */
type Awaits<Result, Value> = (
  resolve: (value: Value) => void,
  failed: (error: MosaikError) => void,
) => PendingCommand<Result>;

const ignore = (): void => {};

function awaitOutcomes<Result>(
  applied: (outcomes: readonly Outcome<Result>[]) => void,
  failed: (error: MosaikError) => void,
): PendingCommand<Result> {
  return { accepted: ignore, applied, failed };
}

function conditions(
  status: Watch<GroupStatus>,
  failure: () => MosaikError | undefined,
): GroupConditions {
  const until = (test: (value: GroupStatus) => boolean, options: Wait | undefined): Condition => {
    const testOrFail = (value: GroupStatus): boolean => {
      if (test(value)) return true;
      // A member that was refused never continues, so the wait would not end.
      const error = failure();
      if (error?.code === "INCOMPATIBLE") throw error;
      return false;
    };
    // Only waiting fails: reading `met` never throws.
    const { then, catch: onFailure, finally: onEnd } = condition(status, testOrFail, options);
    const inverse = (): Condition => until((value) => !test(value), options);
    return Object.assign(condition(status, test), {
      then,
      catch: onFailure,
      finally: onEnd,
      inverse,
    });
  };
  return {
    leaderElected: (options) => until(({ leader }) => leader !== undefined, options),
    leaderChanged: (options) => {
      const before = status.value.leader;
      const isNew = ({ leader }: GroupStatus): boolean => leader !== undefined && leader !== before;
      return until(isNew, options);
    },
    leaderIs: (peer, options) =>
      until(({ leader }) => leader !== undefined && peerOf(leader) === peer, options),
    isLeader: (options) => until(({ isLeader }) => isLeader, options),
    isFollower: (options) =>
      until(({ role, leader }) => role === "follower" && leader !== undefined, options),
    online: (options) => until(({ online }) => online, options),
    settled: (options) => until(({ settled }) => settled, options),
    offline: (options) => until(({ online }) => !online, options),
    committed: (position, options) =>
      until(({ committed, applied }) => committed >= position && applied >= position, options),
    bonded: (wanted, options) => {
      checkOptions("when.bonded()", wanted, { atLeast: true, peers: true });
      const { atLeast = 0, peers = [] } = wanted;
      return until(
        ({ bonds }) => bonds.length >= atLeast && peers.every((peer) => bonds.includes(peer)),
        options,
      );
    },
  };
}

function closed(): MosaikError {
  return new MosaikError("CLOSED", "the group is closed");
}
