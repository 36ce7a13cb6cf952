import { type Logger, MosaikError } from "@mosaik/primitives";
import type { RawDefinition } from "../../machine/machine-definition.ts";
import { UsedOutlines } from "../../machine/outline.ts";
import type { RaftEntry, SnapshotMeta } from "../../raft/log.ts";
import type { Input } from "../../raft/node.ts";
import { ApplyQueue } from "../../replica/apply-queue.ts";
import { Checkpoints } from "../../replica/checkpoints.ts";
import type { ConsistencyPeers } from "../../replica/consistency-check.ts";
import { ReplayCheck } from "../../replica/replay-check.ts";
import { type Applied, Replica } from "../../replica/replica.ts";
import type { StoredMachine } from "../../replica/stored-state.ts";
import type { SnapshotProgress } from "../../snapshots/snapshot-transfer.ts";
import type { MemberInit } from "../member-init.ts";
import type { GroupStatusSource } from "../monitoring/status.ts";
import { Startup } from "../startup.ts";
import { CommandFailures } from "./command-failures.ts";
import { MachineChecks } from "./machine-checks.ts";

/** The events of a state machine that concern the rest of its member. */
export interface MachineListener<Result> {
  /** An entry with commands was applied. */
  applied(applied: Applied<Result>): void;
  /** A batch of entries was applied, or a snapshot was restored. */
  advanced(): void;
  /** A snapshot has replaced the state. */
  restored(): void;
  /** The hash of the results or the outlines have changed, and have to be stored. */
  resultsChanged(): void;
  /** The machine waits before an entry that has crashed the process. */
  blocked(error: MosaikError): void;
  /** A snapshot has taken the machine past that entry. */
  unblocked(): void;
  /** This release cannot continue the state, so the member must stop. */
  refused(error: MosaikError): void;
  /** The state is unknown or wrong, so the member must stop. */
  failed(reason: string, cause?: unknown): void;
}

interface MachineRunnerInit<Command, Result, Query, Answer> extends MemberInit {
  readonly definition: RawDefinition<Command, Result, Query, Answer>;
  readonly statusSource: GroupStatusSource;
  readonly log: Logger;
  /** The members to compare results and states with. */
  readonly peers: ConsistencyPeers;
  /** Gives an input to the Raft core. */
  readonly post: (input: Input) => void;
  readonly listener: MachineListener<Result>;
}

/** Runs a member's state machine: it applies committed entries, checks their results, and saves the state. */
export class MachineRunner<Command, Result, Query, Answer> {
  readonly replica: Replica<Command, Result, Query, Answer>;
  /** Present if the machine keeps its state in files. */
  readonly checkpoints: Checkpoints | undefined;
  readonly checks: MachineChecks;
  readonly failures: CommandFailures;
  /** Present if the log outlives the process, so that the application's next release may replay it with other rules. */
  readonly replay: ReplayCheck | undefined;
  readonly outlines: UsedOutlines;
  readonly startup: Startup;
  readonly #init: MachineRunnerInit<Command, Result, Query, Answer>;
  readonly #queue: ApplyQueue<Result>;
  #blockedBy: MosaikError | undefined;
  /** What the Raft core was last told about the entries that wait to be applied. */
  #isBacklogFull = false;
  /** True if commands were applied while the member was offline, and the machine has not been told yet. */
  #hasReplayed = false;
  /** The term of the last entry with commands, until the hash of its results has been noted. */
  #unnotedTerm: number | undefined;

  constructor(init: MachineRunnerInit<Command, Result, Query, Answer>) {
    const { context, identity, definition, storage, stored, log, listener } = init;
    this.#init = init;
    if (!init.isVolatile) {
      const found = init.resultsNote?.withResults(storage.stored) ?? storage.stored;
      this.replay = new ReplayCheck(definition, found, init.acceptChangedResults);
    }
    this.startup = new Startup(this.#startupPosition);
    this.outlines = new UsedOutlines(definition, storage.stored?.hard.outlines);
    const facts = { group: identity.id, machine: definition.name };
    this.failures = new CommandFailures(context, facts);
    this.replica = new Replica(
      definition,
      (error, position, command) => {
        log.warn("the machine threw", { position, ...(command && { command }), error });
        if (command !== undefined) this.failures.failed(command);
      },
      init.predecessor !== undefined,
      stored,
    );
    this.checkpoints = stored && this.#createCheckpoints(stored);
    this.#queue = this.#createQueue();
    this.checks = new MachineChecks({
      context,
      facts,
      peers: init.peers,
      replica: this.replica,
      queue: this.#queue,
      replay: this.replay,
      refuse: (error) => listener.refused(error),
      halt: (reason) => {
        this.replay?.withdraw();
        init.resultsNote?.clear();
        listener.failed(reason);
      },
    });
  }

  /** The position of the last entry that was applied. */
  get position(): number {
    return this.#queue.position;
  }

  get hasSlowCommands(): boolean {
    return this.#queue.hasSlowCommands;
  }

  /** True if entries wait to be applied. */
  get isBehind(): boolean {
    return this.#queue.isBehind;
  }

  /** The progress of the snapshot that is being restored. */
  get restoring(): SnapshotProgress {
    return this.#queue.restoring;
  }

  /** The error that commands and strong queries fail with while the machine is blocked. */
  get blockedBy(): MosaikError | undefined {
    return this.#blockedBy;
  }

  /** True if the next release will replay the commands in the log, unless the state is saved first. */
  get keepsResults(): boolean {
    return this.replay !== undefined;
  }

  /**
   * True if the member must neither write to its log nor meet other members until `startup` is done. Either could raise
   * the level of the machine, and if the replay is then refused, the release that wrote the log could not run again.
   */
  get replaysInIsolation(): boolean {
    return this.#mayBeRefused && this.#init.definition.latestLevel !== undefined;
  }

  start(): void {
    this.startup.reached(this.position);
    this.checkpoints?.start();
  }

  /** Applies entries after all earlier entries. With `snapshot`, it takes a snapshot at that position. */
  apply(
    entries: readonly RaftEntry[],
    snapshot: SnapshotMeta | undefined,
    when: "now" | "soon",
  ): void {
    this.#queue.push(entries, snapshot, when);
    this.#reviewBacklog();
  }

  /** Replaces the state with a snapshot, once that snapshot is durable. */
  restore(meta: SnapshotMeta, durable: Promise<void> | undefined): void {
    this.#queue.restore(meta, durable);
  }

  /** Applies nothing more. The state can still be read and saved. */
  stop(): void {
    this.startup.end();
    this.checks[Symbol.dispose]();
    this.failures[Symbol.dispose]();
    this.#queue.close();
    this.checkpoints?.stop();
  }

  /** Takes a snapshot after {@link stop}, so that the next start replays no command. It never rejects. */
  saveLastSnapshot(): Promise<void> {
    return this.#queue.saveLast();
  }

  #createCheckpoints(stored: StoredMachine): Checkpoints {
    const { context, storage, hash, log, post, listener } = this.#init;
    return new Checkpoints({
      stored,
      replica: this.replica,
      storage,
      clock: context.clock,
      hash,
      log,
      isOnHold: () => this.#mayBeRefused,
      saved: (meta, bytes) => post({ kind: "snapshot-saved", meta, bytes }),
      failed: (error) => listener.failed("a checkpoint cannot be taken", error),
    });
  }

  #createQueue(): ApplyQueue<Result> {
    const { context, definition, storage, crashNote, limits, log, listener } = this.#init;
    return new ApplyQueue({
      replica: this.replica,
      checkpoints: this.checkpoints,
      storage,
      limits,
      clock: context.clock,
      log,
      guard: crashNote && {
        note: crashNote,
        isReplaying: () => this.#isReplaying,
        blocked: (entry) => this.#block(crashNote.describe(entry, definition)),
      },
      listener: {
        reached: (hasAppliedCommands) => this.#reached(hasAppliedCommands),
        applied: (applied) => this.#applied(applied),
        advanced: () => this.#advanced(),
        restored: () => this.#restored(),
        broken: (reason, cause) => listener.failed(reason, cause),
      },
      snapshots: {
        isOnHold: () => (definition.isBuiltIn ? this.#mayBeRefused : !this.checks.isTrusted),
        saved: (meta, bytes) => this.#snapshotSaved(meta, bytes),
        missed: (error) => this.#snapshotMissed(error),
      },
    });
  }

  /** The position up to which this release could refuse the stored state. `join` waits until the machine is there. */
  get #startupPosition(): number {
    const { definition, storage } = this.#init;
    if (this.replay === undefined) return 0;
    if (this.replay.isPending) return this.replay.results.position;
    // An application's machine may turn out not to know the version of its snapshot.
    return definition.isBuiltIn ? 0 : (storage.stored?.snapshot?.index ?? 0);
  }

  get #isReplaying(): boolean {
    return !this.#init.statusSource.overview.value.online;
  }

  /** True until the replay has given the stored results. Until then, this release must leave no trace. */
  get #mayBeRefused(): boolean {
    return this.replay?.isPending === true;
  }

  #reached(hasAppliedCommands: boolean): void {
    this.checks.advanced(hasAppliedCommands);
    const machine = this.replica.versions;
    const hasNewOutline =
      machine?.hasBegun && !this.#mayBeRefused && this.outlines.useUpTo(machine.rules.version);
    if (hasAppliedCommands || hasNewOutline) this.#init.listener.resultsChanged();
    this.startup.reached(this.position);
  }

  #applied(applied: Applied<Result>): void {
    this.#hasReplayed ||= this.#isReplaying;
    if (!this.#mayBeRefused) this.#unnotedTerm = this.#queue.term;
    this.#init.listener.applied(applied);
  }

  #advanced(): void {
    if (this.#hasReplayed && !this.#mayBeRefused) {
      this.#hasReplayed = false;
      this.replica.versions?.replayed();
    }
    this.#noteResults();
    this.#reviewBacklog();
    this.#init.listener.advanced();
  }

  /** Called once for each batch of entries, before the callers of its commands go on. */
  #noteResults(): void {
    if (this.replay === undefined || this.#unnotedTerm === undefined) return;
    this.#init.resultsNote?.write(this.replay.results, this.#unnotedTerm);
    this.#unnotedTerm = undefined;
  }

  #restored(): void {
    this.replay?.restored(this.position);
    this.#init.listener.restored();
    if (this.#blockedBy) this.#unblock();
  }

  #snapshotSaved(meta: SnapshotMeta, bytes: number): void {
    const { statusSource, post } = this.#init;
    statusSource.clearAlarm("snapshots");
    post({ kind: "snapshot-saved", meta, bytes });
  }

  /** Without an error, the snapshot was skipped on purpose. */
  #snapshotMissed(error: unknown): void {
    const { context, statusSource, post } = this.#init;
    if (error !== undefined)
      statusSource.raiseAlarm(context.peer, "snapshots", "taking snapshots fails");
    post({ kind: "snapshot-missed" });
  }

  /** Tells the core when the machine falls too far behind the log, and when it has recovered. */
  #reviewBacklog(): void {
    const isFull = this.#queue.waitingBytes > this.#init.limits.applyBacklogBytes;
    if (isFull === this.#isBacklogFull) return;
    this.#isBacklogFull = isFull;
    this.#init.post({ kind: "apply-backlog", isFull });
  }

  /**
   * Waits before an entry that has crashed the process. The state is intact, so the member keeps running with its
   * files and bonds. An operator can then back up the state, or replace it through any member.
   */
  #block(reason: string): void {
    const { statusSource, log, post, listener } = this.#init;
    const remedy =
      "its data is intact; restart the node to try the entry once more, or run `mosaik status` to see how to discard it";
    log.error(`the member halts, because ${reason}`, { remedy });
    this.#blockedBy = new MosaikError("HALTED", `${reason}; ${remedy}`, { data: { reason } });
    statusSource.setBlocked(reason);
    listener.blocked(this.#blockedBy);
    this.startup.end();
    post({ kind: "apply-blocked", isBlocked: true });
  }

  #unblock(): void {
    const { statusSource, post, listener } = this.#init;
    this.#blockedBy = undefined;
    statusSource.setBlocked(undefined);
    listener.unblocked();
    post({ kind: "apply-blocked", isBlocked: false });
  }
}
