import type { LogFacts } from "@mosaik/primitives";
import { invariant, sleep } from "@mosaik/primitives/internal";
import { isCalm, type Process, type Simulation } from "@mosaik/simulator";
import type { BatchRun, Producer, StreamWorker } from "@mosaik/streams";
import { StreamsSection } from "@mosaik/streams/internal";
import type { DiagnosticsClient } from "@mosaik/transport";

/** A handler is free for at most this many milliseconds and four round trips while a producer has an item for it. */
const idleMsMax = 1_100;
/** The turns of others count against a producer once it has waited for this many milliseconds. */
const turnGraceMs = 3_000;
/** How many turns one other producer may then have at a worker, for each of its handlers. */
const turnsAheadMax = 3;
/** A worker has room for what it finishes in two round trips and this many milliseconds. */
const aheadMs = 50;

const sampleEveryMs = 250;
/** The pause of an item that has failed alone, and the time that its report needs to reach a distant producer. */
const pauseMs = 1_000 + 500;
/** For how long a producer holds the keys of a worker that it has lost. */
const lostKeysHoldMs = 11_000;
/** An item that has been lost with this many workers may pause for up to this long after each further loss. */
const fatal = { losses: 5, pauseMs: 60_000 };
/** An item that has been lost with this many workers is a suspect, of which a worker may get only one at a time. */
const suspectLosses = 2;
/** No circuit opens before this many failures. */
const circuitFailures = 16;

/** An item as one call has sent it. Its `id` is unique in the run. */
export interface KeyedItem {
  readonly id: number;
  readonly key: number;
}

/** How a call has ended. Its items are `undecided` if they stay with the handler, for `onDeadLetter` or another call. */
export type CallOutcome = "handled" | "failed" | "set-aside" | "undecided";

/** One run of a producer. */
interface Sender {
  readonly process: Process;
  readonly producer: Pick<Producer<never>, "position"> & {
    readonly definition: { readonly id: string };
  };
  /** The lane of each item that is in the group's queue and has not been handled, by its id. */
  readonly unfinished: Map<number, number>;
  /** How many workers it had lost when each of those items was queued. */
  readonly lossesBefore: Map<number, number>;
  readonly pausedUntil: Map<number, number>;
  readonly relations: Map<Member, Relation>;
  /** When it lost a worker that had items. */
  readonly lossesAt: number[];
  /** How many suspects each worker has handled since the last loss. It may take that many more. */
  readonly finishedSuspects: Map<Member, number>;
  /** The ids of the suspects that a worker was handling when it crashed, by its peer id, until the loss is noticed. */
  readonly crashedWith: Map<string, readonly number[]>;
  /** True if an item that was lost alone has been handled since the last loss, which ends all limits and pauses. */
  isCleared: boolean;
}

interface Call {
  readonly items: readonly KeyedItem[];
  readonly at: number;
  /** The producers of its new items. The retries of a failed batch belong to the turn in which it was formed. */
  readonly served: ReadonlySet<Sender>;
}

/** A worker, and the calls that occupy its handlers. These include postponed calls, and those of `onDeadLetter`. */
export interface Member {
  readonly process: Process;
  readonly worker: StreamWorker;
  readonly concurrency: number;
  readonly calls: Map<BatchRun, Call>;
  isLeaving: boolean;
}

/** What is between one producer and one worker. */
interface Relation {
  /** The items that have failed alone at their first attempt, since the last success. */
  failures: number;
  /** Since when the producer has had an item for the worker, and the worker a free handler. */
  idleSince?: number | undefined;
  /** Since when the producer has had an item for the worker and no turn anywhere, and the turns of the others. */
  neglect?: { readonly since: number; readonly turns: Map<Sender, number> } | undefined;
}

/**
 * Judges whether the producers of one consumer group get their turns, and whether they keep its workers busy.
 *
 * An item is ready unless its key is being handled, pauses after a failure or after many losses, or is held after the loss of a worker. A
 * turn is a call of a handler with an item of the producer. A worker grants credit for many quick calls at once, so a
 * call that is shorter than two round trips and 50 ms counts as that part of a turn. Both promises hold between a producer and a worker that
 * are subscribed, unless a fault touches one of these two or the worker's circuit may be open. So a crashed or frozen
 * producer is no excuse for any other. Items that another worker holds do not count.
 */
export class ProgressModel {
  readonly #sim: Simulation;
  readonly #group: string;
  readonly #isPartitioned: boolean;
  /** By their incarnations. */
  readonly #senders = new Map<string, Sender>();
  readonly #members = new Set<Member>();
  /** The ids of the items with which a handler has been called. */
  readonly #tried = new Set<number>();
  /** How many workers have crashed while they were handling each item, by its id. It may have had more losses. */
  readonly #crashes = new Map<number, number>();
  /** How often each suspect was all that its producer lost. The first time ensures that it is alone from then on. */
  readonly #lossesAlone = new Map<number, number>();

  constructor(sim: Simulation, group: string, isPartitioned: boolean) {
    this.#sim = sim;
    this.#group = group;
    this.#isPartitioned = isPartitioned;
  }

  addProducer(process: Process, producer: Sender["producer"]): void {
    const sender: Sender = {
      process,
      producer,
      unfinished: new Map(),
      lossesBefore: new Map(),
      pausedUntil: new Map(),
      relations: new Map(),
      lossesAt: [],
      finishedSuspects: new Map(),
      crashedWith: new Map(),
      isCleared: false,
    };
    this.#senders.set(producer.position.incarnation, sender);
    process.run(() => ({
      noted: (message: string, facts: LogFacts | undefined) => {
        if (message.includes("stream.returned") && facts?.["group"] === this.#group)
          this.#countLoss(sender, String(facts["consumer"]), Number(facts["items"]));
      },
    }));
    void this.#watch(sender);
  }

  addWorker(process: Process, worker: StreamWorker, concurrency: number): Member {
    const member = { process, worker, concurrency, calls: new Map(), isLeaving: false };
    this.#members.add(member);
    void process.ended.then(() => this.#remove(member));
    return member;
  }

  #remove(member: Member): void {
    this.#members.delete(member);
    if (member.isLeaving || member.process.isClosing) return;
    for (const sender of this.#senders.values()) {
      const running = this.#runningAt(member, sender).filter(({ run }) => !run.signal.aborted);
      const ids = running.map(({ item }) => item.id);
      for (const id of ids) increment(this.#crashes, id);
      const suspects = ids.filter((id) => this.#isSuspect(id));
      sender.crashedWith.set(member.process.node.peer, suspects);
    }
  }

  #countLoss(sender: Sender, worker: string, items: number): void {
    sender.lossesAt.push(this.#sim.now);
    sender.finishedSuspects.clear();
    sender.isCleared = false;
    const [suspect] = sender.crashedWith.get(worker) ?? [];
    sender.crashedWith.delete(worker);
    if (items === 1 && suspect !== undefined) increment(this.#lossesAlone, suspect);
  }

  /** True if the item is certainly a suspect. */
  #isSuspect(id: number): boolean {
    return (this.#crashes.get(id) ?? 0) >= suspectLosses;
  }

  queued(incarnation: string, item: KeyedItem): void {
    const sender = this.#senderOf(incarnation);
    sender.unfinished.set(item.id, this.#laneOf(item));
    sender.lossesBefore.set(item.id, sender.lossesAt.length);
  }

  withdrawn(incarnation: string, { id }: KeyedItem): void {
    this.#senderOf(incarnation).unfinished.delete(id);
  }

  began(member: Member, items: readonly KeyedItem[], run: BatchRun): void {
    const sent = this.#withSenders(items, run);
    for (const sender of new Set(sent.map(({ sender }) => sender))) {
      for (const relation of sender.relations.values()) relation.neglect = undefined;
      relationOf(sender, member).idleSince = undefined;
    }
    const fresh = sent.filter(({ item }) => !this.#tried.has(item.id));
    const served = new Set(fresh.map(({ sender }) => sender));
    member.calls.set(run, { items, at: this.#sim.now, served });
    for (const { id } of items) this.#tried.add(id);
  }

  /** Lets a call go on as a wait. Returns the run of that wait, whose signal the worker does not abort. */
  postponed(member: Member, run: BatchRun): BatchRun {
    const call = member.calls.get(run);
    invariant(call !== undefined, "only a running call is postponed");
    const { attempt, origins } = run;
    const wait = { attempt, origins, signal: new AbortController().signal };
    member.calls.delete(run);
    member.calls.set(wait, call);
    return wait;
  }

  ended(member: Member, run: BatchRun, outcome: CallOutcome): void {
    const call = member.calls.get(run);
    invariant(call !== undefined, "a call ends once");
    const { items } = call;
    member.calls.delete(run);
    this.#countTurn(call, member);
    for (const { item, sender } of this.#withSenders(items, run)) {
      const relation = relationOf(sender, member);
      if (outcome === "handled") {
        sender.unfinished.delete(item.id);
        if (run.signal.aborted) continue;
        relation.failures = 0;
        if (this.#isSuspect(item.id)) increment(sender.finishedSuspects, member);
        const wasLostAlone = (this.#lossesAlone.get(item.id) ?? 0) >= 2;
        sender.isCleared ||= wasLostAlone && this.#isJudged(sender, member);
      } else if (outcome === "set-aside") sender.unfinished.delete(item.id);
      else if (outcome === "failed" && items.length === 1) {
        sender.pausedUntil.set(this.#laneOf(item), this.#sim.now + pauseMs);
        if (run.attempt === 1) relation.failures++;
      }
    }
  }

  #countTurn({ at, served }: Call, member: Member): void {
    const { now } = this.#sim;
    for (const sender of this.#senders.values()) {
      const neglect = sender.relations.get(member)?.neglect;
      if (neglect === undefined || at - neglect.since < turnGraceMs) continue;
      if (!this.#isJudged(sender, member)) continue;
      const roomMs = 2 * this.#roundTripMs(member) + aheadMs;
      for (const other of served) {
        const turns = (neglect.turns.get(other) ?? 0) + Math.min(1, (now - at) / roomMs);
        neglect.turns.set(other, turns);
        this.#sim.count("turnsAhead");
        if (turns > turnsAheadMax * member.concurrency)
          this.#sim.violation(
            `${nameOf(sender)} has had no turn in ${this.#group} for ${Math.round(now - neglect.since)} ms, while ${nameOf(other)} has had ${Math.ceil(turns)} more at ${nameOf(member)}`,
          );
      }
    }
  }

  /** The longest round trip between a worker and its producers, in milliseconds. */
  #roundTripMs({ process, worker }: Member): number {
    const { regions, conditions } = this.#sim;
    const distancesMs = worker.producers.map(({ peer }) =>
      regions.roundTripMs(peer, process.node.peer),
    );
    return Math.max(0, ...distancesMs) + 2 * conditions.latencyMsMax;
  }

  /** Asks the diagnostics of a producer how many items each worker holds, as long as it has ready items. */
  async #watch(sender: Sender): Promise<void> {
    const { process, producer } = sender;
    let client: DiagnosticsClient | undefined;
    while (!process.isClosing) {
      await sleep(process.clock, sampleEveryMs);
      let held: Readonly<Record<string, number>> = {};
      const members = [...this.#members];
      if (members.some((one) => this.#isJudged(sender, one)) && this.#readyLanes(sender) > 0) {
        try {
          client ??= await process.node.diagnostics.inspect(process.node.peer);
          const { groups } =
            (await client.read(StreamsSection)).produced[producer.definition.id] ?? {};
          held = groups?.find(({ name }) => name === this.#group)?.members ?? {};
        } catch (error) {
          if (!process.isClosing) throw error;
        }
      }
      for (const member of members) this.#judge(sender, member, held);
    }
  }

  #judge(sender: Sender, member: Member, held: Readonly<Record<string, number>>): void {
    const { now } = this.#sim;
    const relation = relationOf(sender, member);
    const hasItem =
      member.process.node.peer in held &&
      this.#isJudged(sender, member) &&
      this.#readyLanes(sender) > this.#waitingElsewhere(sender, member, held);
    if (hasItem) this.#sim.count("judgedWaits");
    relation.neglect = hasItem ? (relation.neglect ?? { since: now, turns: new Map() }) : undefined;
    const isIdle =
      hasItem && member.calls.size < member.concurrency && !this.#isRationed(sender, member, held);
    relation.idleSince = isIdle ? (relation.idleSince ?? now) : undefined;
    const idleMs = Math.round(now - (relation.idleSince ?? now));
    if (idleMs > idleMsMax + 4 * this.#roundTripMs(member))
      this.#sim.violation(
        `${nameOf(member)} has been idle in ${this.#group} for ${idleMs} ms, while ${nameOf(sender)} has items for it`,
      );
  }

  /** True if all that is ready for a worker may be suspects, and the worker may have as many as it is allowed. */
  #isRationed(sender: Sender, member: Member, held: Readonly<Record<string, number>>): boolean {
    return (
      !sender.isCleared &&
      this.#runningAt(member, sender).length > 0 &&
      (held[member.process.node.peer] ?? 0) > (sender.finishedSuspects.get(member) ?? 0) &&
      this.#readyLanes(sender, suspectLosses) <= this.#waitingElsewhere(sender, member, held)
    );
  }

  #isJudged(sender: Sender, member: Member): boolean {
    const { now, faults } = this.#sim;
    const ends = [sender.process, member.process];
    if (member.isLeaving || ends.some(({ isAlive, isClosing }) => !isAlive || isClosing))
      return false;
    if (relationOf(sender, member).failures >= circuitFailures) return false;
    const own = faults.filter(
      ({ victim }) => victim === undefined || ends.some(({ machine }) => machine === victim),
    );
    // A frozen producer takes no samples, so the end of its fault must still be seen by the next.
    return (
      isCalm(own, now, now, 2 * sampleEveryMs) &&
      member.worker.producers.some(({ peer }) => peer === sender.process.node.peer)
    );
  }

  /** The number of a producer's items that could be begun at the same time, and have had fewer losses than this. */
  #readyLanes(sender: Sender, lossesLimit = Number.POSITIVE_INFINITY): number {
    const { now } = this.#sim;
    const lostAt = sender.lossesAt.at(-1) ?? Number.NEGATIVE_INFINITY;
    if (this.#isPartitioned && now < lostAt + lostKeysHoldMs) return 0;
    const lanes = new Set(sender.unfinished.values());
    const pausedMs = sender.isCleared ? lostKeysHoldMs : fatal.pauseMs;
    for (const [id, lane] of sender.unfinished) {
      const losses = sender.lossesAt.length - (sender.lossesBefore.get(id) ?? 0);
      const mayPause = losses >= fatal.losses && now < lostAt + pausedMs;
      if (mayPause || losses >= lossesLimit) lanes.delete(lane);
    }
    for (const [lane, until] of sender.pausedUntil) if (now < until) lanes.delete(lane);
    for (const member of this.#members)
      for (const { item } of this.#runningAt(member, sender)) lanes.delete(this.#laneOf(item));
    return lanes.size;
  }

  /** The number of a producer's items that other workers hold and have not begun. */
  #waitingElsewhere(
    sender: Sender,
    member: Member,
    held: Readonly<Record<string, number>>,
  ): number {
    const counts = new Map(Object.entries(held));
    counts.delete(member.process.node.peer);
    for (const other of this.#members) {
      const { peer } = other.process.node;
      const running = this.#runningAt(other, sender).filter(({ run }) => !run.signal.aborted);
      counts.set(peer, Math.max(0, (counts.get(peer) ?? 0) - running.length));
    }
    return [...counts.values()].reduce((sum, count) => sum + count, 0);
  }

  #runningAt({ calls }: Member, sender: Sender) {
    const all = [...calls].flatMap(([run, { items }]) => this.#withSenders(items, run));
    return all.filter((one) => one.sender === sender);
  }

  #withSenders(items: readonly KeyedItem[], run: BatchRun) {
    return items.map((item, at) => ({
      item,
      run,
      sender: this.#senderOf(run.origins[at]?.incarnation),
    }));
  }

  #senderOf(incarnation: string | undefined): Sender {
    const sender = this.#senders.get(incarnation ?? "");
    if (sender === undefined) throw new Error(`no producer has the incarnation ${incarnation}`);
    return sender;
  }

  #laneOf({ key, id }: KeyedItem): number {
    return this.#isPartitioned ? key : id;
  }
}

function relationOf({ relations }: Sender, member: Member): Relation {
  const relation = relations.get(member) ?? { failures: 0 };
  relations.set(member, relation);
  return relation;
}

function increment<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

function nameOf({ process }: Sender | Member): string {
  return process.machine.name;
}
