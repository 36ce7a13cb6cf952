import type { RaftEntry, SnapshotMeta } from "../../src/raft/log.ts";
import { type InstanceId, type MemberId, votersOf } from "../../src/raft/membership.ts";
import type { Message } from "../../src/raft/messages.ts";
import type { Effects, Outgoing, Persist } from "../../src/raft/node.ts";
import { RaftNode } from "../../src/raft/node.ts";
import { Disk } from "../raft/disk.ts";
import { prepareLog } from "../raft/prepared-log.ts";
import { Violation } from "../raft/violation.ts";
import { type Action, type Envelope, isOfElection, type ReadRequest } from "./action.ts";
import { bootstrapActions, proposeGenesis, recordOf } from "./bootstrapping.ts";
import type { Committed, Facts } from "./facts.ts";
import {
  bootstrapDelayMs,
  electionTimeoutMs,
  genesisOf,
  limitsOf,
  nameOf,
  numberOf,
} from "./members.ts";
import { checkConfigurations, checkPromise, committedBy } from "./step-rules.ts";
import { type Budgets, budgetKinds, type WorldPlan } from "./world.ts";

type Applied = readonly string[];

/**
 * A member of a small world: the real Raft core, a disk, and a record of everything that it ever
 * led, applied, committed and acknowledged. Deterministic: the same actions lead to the same
 * subject.
 */
export class Subject {
  readonly at: number;
  /** Messages sent by the last actions. */
  sends: Omit<Envelope, "from">[] = [];
  readonly #plan: WorldPlan;
  readonly #disk = new Disk<Applied>();
  /** The disk as it will be once all writes are durable. */
  #written = new Disk<Applied>();
  #node: RaftNode;
  #now = 0;
  #suspectsLeader = false;
  #unconfirmed: number | undefined;
  #settled = 0;
  #wantedSnapshot: SnapshotMeta | undefined;
  #applied: string[] = [];
  readonly #everApplied: string[] = [];
  readonly #led: number[] = [];
  readonly #committed: Committed[] = [];
  #acknowledged = 0;
  readonly #accepted: (readonly [string, string])[] = [];
  /** The reads that have no answer yet: the highest acknowledged position when they began, by id. */
  readonly #reads = new Map<number, number>();
  /** The ids of all reads that were not answered at once. */
  readonly #readsDelayed = new Set<number>();
  readonly #used: Record<keyof Budgets, number>;

  constructor(plan: WorldPlan, at: number) {
    this.#plan = plan;
    this.at = at;
    this.#used = Object.fromEntries(budgetKinds.map((kind) => [kind, 0])) as Record<
      keyof Budgets,
      number
    >;
    if (plan.founders === undefined) {
      prepareLog(this.#disk, genesisOf(plan), plan.logs?.[at] ?? [], plan.term);
    }
    this.#node = this.#start();
    this.#performEffects();
  }

  /** Its term. */
  get term(): number {
    return this.#node.status().term;
  }

  /** True if votes in its term no longer matter, and are left out of its fingerprint. */
  get isSettled(): boolean {
    return this.#settled === this.term;
  }

  /** True if it may win the election of its term. */
  get isCandidate(): boolean {
    return !this.isSettled && this.#node.status().role === "candidate";
  }

  /** The term on its disk. */
  get durableTerm(): number {
    return this.#disk.hard?.term ?? 0;
  }

  /** The used part of each budget, four bits each. */
  get used(): number {
    return budgetKinds.reduce((packed, kind) => packed * 16 + this.#used[kind], 0);
  }

  /**
   * The possible actions other than deliveries. `floor` is the highest position that any member
   * acknowledged.
   */
  actions(floor: number): Action[] {
    const { heartbeats, stepsDown, preVotes, slowDisks, termMax, kinds, candidates } = this.#plan;
    const left = (kind: keyof Budgets): boolean => this.#used[kind] < this.#plan[kind];
    const { role, term, leader } = this.#node.status();
    const leads = role === "leader";
    const mayLead = candidates?.includes(this.at) ?? true;
    const actions = this.#isBlank ? bootstrapActions(mayLead && left("proposals")) : [];
    const mayCampaign = term < termMax && mayLead && !this.#isBlank;
    if (leads ? stepsDown : mayCampaign) actions.push({ verb: "timeout" });
    if (preVotes && !leads && leader !== undefined && !this.#suspectsLeader)
      actions.push({ verb: "suspect" });
    if (this.#unconfirmed !== undefined || this.#disk.isWriting) actions.push({ verb: "fsync" });
    if (left("crashes")) {
      const steps = slowDisks ? this.#stepsOfWriting : 0;
      for (let step = 0; step <= steps; step++) actions.push({ verb: "crash", steps: step });
    }
    if (left("snapshots") && this.#wantedSnapshot) actions.push({ verb: "snapshot" });
    if (!leads && leader !== undefined && left("reads")) {
      for (const asked of kinds.keys()) {
        if (asked !== this.at) actions.push({ verb: "read", floor, asked });
      }
    }
    if (!leads) return actions;
    if (heartbeats) actions.push({ verb: "heartbeat" });
    if (left("silences")) actions.push({ verb: "silence" });
    if (left("writes")) actions.push({ verb: "write" });
    if (left("reads")) actions.push({ verb: "read", floor });
    for (const member of kinds.keys()) {
      if (member === this.at) continue;
      if (left("removals")) actions.push({ verb: "remove", member });
      if (left("transfers")) actions.push({ verb: "transfer", member });
    }
    return actions;
  }

  /** Performs an action. @throws Violation, InvariantError */
  act(action: Action): void {
    if (action.verb === "spend") return this.#spend(action.used);
    if (action.verb === "settle") return this.#settle();
    if (action.verb === "crash") this.#crash(action.steps);
    else this.#perform(this.#node, action);
    this.#performEffects();
  }

  /** A text that is equal for subjects with the same future behaviour and the same record. */
  fingerprint(): string {
    const { hard, pending } = this.#disk;
    const mayCrash = this.#used.crashes < this.#plan.crashes;
    const vote = this.isSettled ? undefined : hard?.vote;
    const disk = mayCrash ? [{ ...hard, vote }, pending] : [];
    const reads = [...this.#reads.values()];
    const record = [
      this.used,
      this.#suspectsLeader,
      this.#unconfirmed !== undefined,
      this.#wantedSnapshot?.index,
      reads,
      [...this.#readsDelayed],
      this.isSettled,
    ];
    const core = this.#node.fingerprint(this.isSettled);
    return JSON.stringify([core, disk, this.#disk.isWriting, record], withoutSequence);
  }

  /** The facts that the rules between members check. */
  facts(): Facts {
    const { snapshot, entries, firstIndex } = this.#disk;
    const covered = snapshot?.meta.index ?? 0;
    const { role, term } = this.#node.status();
    return {
      leads: role === "leader" ? term : 0,
      led: this.#led,
      base: this.#written.firstIndex - 1,
      log: this.#written.entries.map((entry) => [entry.term, this.#contentOf(entry)]),
      applied: this.#everApplied,
      committed: this.#committed,
      acknowledged: this.#acknowledged,
      covered,
      durable: entries.filter((_, at) => firstIndex + at > covered).map(({ term }) => term),
      instance: this.#node.status().instance,
      accepted: this.#accepted,
    };
  }

  /** A short description for a path. */
  describe(): string {
    const { role, term, commit } = this.#node.status();
    const { entries, firstIndex } = this.#written;
    const log = `[${firstIndex > 1 ? `..${firstIndex - 1} ` : ""}${entries.map(({ term }) => term).join(" ")}]`;
    return `${role} of term ${term}, log ${log}, commit ${commit}`;
  }

  /** True while it has no group. */
  get #isBlank(): boolean {
    return this.#node.status().lastIndex === 0;
  }

  get #stepsOfWriting(): number {
    const [batch] = this.#disk.pending;
    return batch ? 2 + batch.entries.length : 0;
  }

  #contentOf(entry: RaftEntry): string {
    const members = entry.configuration?.members.map(
      ({ id, voting }) => `${id}${voting ? "!" : ""}`,
    );
    return `${entry.kind}${members ?? entry.data.join(".")}`;
  }

  #perform(node: RaftNode, action: Action): void {
    switch (action.verb) {
      case "deliver":
        return this.#receive(
          node,
          action.envelope.from,
          action.envelope.message,
          action.envelope.state,
        );
      case "timeout":
        this.#suspectsLeader = false;
        this.#tick(node, 4 * electionTimeoutMs);
        if (!this.#plan.preVotes) this.#grantPreVotes(node);
        return;
      case "propose":
        this.#used.proposals++;
        this.#now += 2 * bootstrapDelayMs;
        return proposeGenesis(node, this.at, this.#plan, this.#now);
      case "proceed":
        return this.#tick(node, 2);
      case "suspect":
        this.#suspectsLeader = true;
        return this.#tick(node, electionTimeoutMs);
      case "heartbeat":
        return this.#tick(node, 0);
      case "silence":
        this.#used.silences++;
        return this.#tick(node, this.#plan.silenceMs ?? 1);
      case "write": {
        const write = ++this.#used.writes;
        return node.step(
          { kind: "propose", id: write, commands: [Uint8Array.of(this.at, write)] },
          this.#now,
        );
      }
      case "read":
        this.#used.reads++;
        if (action.asked !== undefined) return this.#requestRead(action.asked, action.floor);
        this.#reads.set(this.#used.reads, action.floor);
        return node.step({ kind: "read", id: this.#used.reads }, this.#now);
      case "snapshot":
        this.#used.snapshots++;
        return this.#saveSnapshot(node);
      case "remove":
        this.#used.removals++;
        return node.step(
          { kind: "leave", member: nameOf(action.member), wish: "removed" },
          this.#now,
        );
      case "transfer":
        this.#used.transfers++;
        return node.step({ kind: "transfer", to: nameOf(action.member) }, this.#now);
      case "fsync":
        return this.#synced(node);
      default:
        return;
    }
  }

  #tick(node: RaftNode, afterMs: number): void {
    this.#now += afterMs;
    node.step({ kind: "tick" }, this.#now);
  }

  /** Grants its pre-votes on behalf of all other members. */
  #grantPreVotes(node: RaftNode): void {
    const { instance, role, term } = node.status();
    const ballot = term + 1;
    const yes = { kind: "vote-reply", instance, term, pre: true, granted: true, ballot } as const;
    for (const other of this.#plan.kinds.keys()) {
      const isPreCandidate = role === "candidate" && node.status().term === term;
      if (!isPreCandidate || other === this.at) continue;
      node.step({ kind: "received", from: nameOf(other), message: yes }, this.#now);
    }
  }

  /** Asks a member for a read index: its leader, or another one if the way to that is an old one. */
  #requestRead(to: number, floor: number): void {
    const { instance, leader, term } = this.#node.status();
    const id = this.#used.reads;
    const followed = leader === nameOf(to) ? term : 0;
    const message: ReadRequest = { kind: "read", instance, id, term: followed, floor };
    this.sends.push({ to, message, state: undefined });
  }

  /**
   * Handles a request for a read index. One that needed a round counts once: otherwise there would
   * be rounds without end.
   */
  #receiveRead(node: RaftNode, from: number, { id, term, floor }: ReadRequest): void {
    if (this.#readsDelayed.has(id)) return;
    this.#reads.set(id, floor);
    node.step({ kind: "read", id, follower: { member: nameOf(from), term } }, this.#now);
  }

  #receive(
    node: RaftNode,
    from: number,
    message: Envelope["message"],
    state: Applied | undefined,
  ): void {
    if (message.kind === "read") return this.#receiveRead(node, from, message);
    if (this.isSettled && isOfElection(message, this.term)) return;
    if (message.kind === "snapshot" && state) this.#disk.staged.set(message.meta.index, state);
    if (message.kind === "append" || message.kind === "heartbeat") this.#suspectsLeader = false;
    node.step({ kind: "received", from: nameOf(from), message }, this.#now);
  }

  #saveSnapshot(node: RaftNode): void {
    const meta = this.#wantedSnapshot;
    this.#wantedSnapshot = undefined;
    if (!meta) return;
    const state = this.#everApplied.slice(0, meta.index);
    this.#disk.save(meta, state);
    this.#written.save(meta, state);
    node.step({ kind: "snapshot-saved", meta, bytes: 0 }, this.#now);
  }

  #crash(steps: number): void {
    const most = this.#stepsOfWriting;
    const drawn = {
      next: () => (steps + 0.5) / (most + 1),
      bytes: (count: number) => new Uint8Array(count),
    };
    this.#used.crashes++;
    this.#disk.crash(steps === 0 ? "dropped" : steps === most ? "kept" : "torn", drawn);
    this.#recordAccepted();
    this.#unconfirmed = undefined;
    this.#suspectsLeader = false;
    this.#wantedSnapshot = undefined;
    this.#reads.clear();
    this.#readsDelayed.clear();
    this.#node = this.#start();
  }

  #spend(used: number): void {
    let left = used;
    for (const kind of budgetKinds.toReversed()) {
      this.#used[kind] = left & 15;
      left >>>= 4;
    }
  }

  #settle(): void {
    this.#settled = this.term;
  }

  #copyDisk(): void {
    this.#written = new Disk();
    this.#written.entries = [...this.#disk.entries];
    this.#written.firstIndex = this.#disk.firstIndex;
    this.#written.snapshot = this.#disk.snapshot;
  }

  #start(): RaftNode {
    this.#disk.staged.clear();
    const stored = this.#disk.load();
    this.#copyDisk();
    this.#applied = [];
    return new RaftNode({
      id: nameOf(this.at),
      kind: this.#plan.kinds[this.at] ?? "data",
      limits: limitsOf(this.#plan),
      random: { next: () => 0.5, bytes: (count) => new Uint8Array(count) },
      stored,
      freshInstance: `by${this.at}` as InstanceId, // ids are texts
      nowMs: this.#now,
    });
  }

  /** Performs, records and checks the effects of the core. */
  #performEffects(): void {
    const node = this.#node;
    const effects = node.take();
    node.check();
    const { role, term } = node.status();
    if (role === "leader" && this.#led.at(-1) !== term) this.#led.push(term);
    if (effects.restore) this.#applied = [...this.#snapshotState(effects.restore.index)];
    for (const entry of effects.apply) this.#apply(entry, role === "leader" ? term : 0);
    this.#wantedSnapshot = effects.snapshot ?? this.#wantedSnapshot;
    this.#checkReads(effects);
    for (const outgoing of effects.sends) this.#send(outgoing);
    if (effects.persist) this.#write(node, effects.persist);
  }

  #snapshotState(index: number): Applied {
    const state = this.#disk.staged.get(index) ?? this.#disk.snapshot?.state;
    if (state?.length !== index)
      throw new Violation(`a snapshot of ${index} holds ${state?.length}`);
    this.#recordApplied(state);
    return state;
  }

  #apply(entry: RaftEntry, leads: number): void {
    if (entry.index !== this.#applied.length + 1) throw new Violation("entries are skipped");
    this.#applied.push(`${entry.term} ${this.#contentOf(entry)}`);
    const isNew = entry.index > this.#everApplied.length;
    this.#recordApplied(this.#applied);
    if (!isNew || leads === 0) return;
    this.#committed.push(this.#commitOf(entry.index, entry.term, leads));
    if (entry.kind === "command" && entry.term === leads) this.#acknowledged = entry.index;
  }

  #commitOf(index: number, term: number, inTerm: number): Committed {
    const { commit } = this.#node.status();
    const { configuration } = committedBy(index, this.#written, commit);
    return [index, term, inTerm, votersOf(configuration).map(numberOf)];
  }

  /** Checks that a member never applies another entry at a position than before. */
  #recordApplied(applied: Applied): void {
    for (const [at, entry] of applied.entries()) {
      const known = this.#everApplied[at];
      if (known !== undefined && known !== entry) {
        throw new Violation(
          `state machine safety: applies ${entry} at ${at + 1}, and ${known} before`,
        );
      }
      this.#everApplied[at] ??= entry;
    }
  }

  #checkReads(effects: Effects): void {
    for (const read of effects.reads) {
      const floor = this.#reads.get(read.id) ?? 0;
      this.#reads.delete(read.id);
      if (read.kind === "ready" && read.index < floor) {
        throw new Violation(
          `strong reads: a read that began after ${floor} was acknowledged sees ${read.index}`,
        );
      }
    }
    for (const id of this.#reads.keys()) this.#readsDelayed.add(id);
  }

  #recordAccepted(): void {
    const accepted = this.#disk.hard?.acceptor?.accepted;
    if (!accepted) return;
    const { ballot, genesis } = accepted;
    const one = [`${ballot.number}.${numberOf(ballot.proposer)}`, recordOf(genesis)] as const;
    if (!this.#accepted.some(([number]) => number === one[0])) this.#accepted.push(one);
  }

  #send({ to, message }: Outgoing): void {
    if (message.kind === "hello") return;
    if (message.kind === "vote-request" && !this.#plan.preVotes) {
      if (!message.pre) this.#queue(to, { ...message, forced: true });
      return;
    }
    this.#queue(to, message);
  }

  #queue(to: MemberId, message: Message): void {
    if (this.#plan.checksSteps) checkPromise(this.#disk, to, message);
    const covers = message.kind === "snapshot" ? message.meta.index : 0;
    const state = covers > 0 ? this.#everApplied.slice(0, covers) : undefined;
    this.sends.push({ to: numberOf(to), message, state });
  }

  #write(node: RaftNode, batch: Persist): void {
    if (this.#plan.checksSteps) {
      checkConfigurations(node.status(), this.#written, this.#committed, batch);
    }
    for (const [index, state] of this.#disk.staged) this.#written.staged.set(index, state);
    this.#written.write(batch);
    this.#written.sync();
    this.#disk.write(batch);
    this.#unconfirmed = batch.sequence;
    if (this.#plan.slowDisks) return;
    this.#synced(node);
    this.#performEffects();
  }

  #synced(node: RaftNode): void {
    while (this.#disk.isWriting) {
      this.#disk.sync();
      this.#recordAccepted();
    }
    const sequence = this.#unconfirmed;
    this.#unconfirmed = undefined;
    if (sequence !== undefined) node.step({ kind: "persisted", sequence }, this.#now);
  }
}

function withoutSequence(key: string, value: unknown): unknown {
  return key === "sequence" ? undefined : value;
}
