import type { Discovery } from "@mosaik/discovery";
import { InvariantError, MosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import {
  abortable,
  Deadline,
  isSameValue,
  quoteArguments,
  quoteForShell,
  sleep,
} from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { dataNodesOffering } from "../../client/data-nodes.ts";
import { placementOffer } from "../../client/offers.ts";
import { drainedNodesMax, placement } from "../../config.ts";
import { keepData } from "../../engine/rights.ts";
import { defaultSpace } from "../../engine/spaces/names.ts";
import { type RecordsChange, recordIn } from "../../engine/spaces/records.ts";
import type { KeyspaceMember } from "../data-node/member.ts";
import { PlacementBlocked } from "../problems.ts";
import { type PlacementPlan, Planner, type PollRound } from "./planner/planner.ts";
import type { Drain, PlacementNodeReport } from "./planner/reports.ts";
import type { PlacementReport } from "./sections.ts";
import { type PlacementLink, type Poll, placementProtocol } from "./wire.ts";

/** What a {@link Coordinator} needs of its data node. */
export interface CoordinatorInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  /** This data node's replica of the default space, which must be the leader. */
  readonly member: Pick<KeyspaceMember, "group" | "machine">;
  readonly replaceAfterMs: number;
  readonly probationMs?: number | undefined;
  /** Answers a poll on this data node. */
  readonly answer: (poll: Poll) => Promise<PlacementNodeReport>;
}

/** A link to a data node, which has one poll under way at a time. */
interface PollChannel {
  readonly link: PlacementLink;
  /** When it was opened, on the monotonic clock. The process at its other end had started by then. */
  readonly openedAtMs: number;
  answered: (report: PlacementNodeReport | undefined) => void;
}

/**
 * Runs the planner for as long as this data node leads the default space. In each round it sends every data node the
 * committed records and its orders, collects the reports, and commits what has changed.
 */
export class Coordinator implements Disposable {
  readonly #init: CoordinatorInit;
  readonly #planner: Planner;
  readonly #channels = new Map<PeerId, PollChannel>();
  readonly #closing = new AbortController();
  readonly #catalog: Disposable;
  /** Since when each space has had an obstacle. It becomes a problem of this node once it has lasted. */
  #obstacleSinceMs = new Map<string, number>();
  readonly #problems: ProblemReporter;
  #last:
    | { readonly round: PollRound; readonly plan: PlacementPlan; readonly askedAtMs: number }
    | undefined;
  /** The closing data nodes that are being drained. This is never committed, so a restart ends such a drain. */
  readonly #temporaryDrains = new Set<string>();
  /** Why the data nodes that want to leave cannot. */
  readonly #refusals = new Map<string, Drain>();
  /** Since when each data node that wants to leave has been unable to. */
  #blockedSinceMs = new Map<string, number>();
  #timer: Timer | undefined;
  /** The broken invariants that have been logged. A failed round is repeated several times a second. */
  readonly #loggedBugs = new Set<string>();
  #isRunning = false;
  #isRoundRequested = false;
  /** Resolves at the end of the next round that begins. */
  #next = Promise.withResolvers<void>();

  constructor(init: CoordinatorInit) {
    this.#init = init;
    this.#problems = init.context.diagnostics.problems();
    this.#planner = new Planner(init.replaceAfterMs, init.probationMs);
    let before: readonly PeerId[] = [];
    this.#catalog = init.discovery.catalog.subscribe(() => {
      const peers = this.#dataNodes();
      if (!isSameValue(peers, before)) this.wake();
      before = peers;
    });
    this.wake();
  }

  /** True if the planner has work, or is waiting for the time to do it. */
  get isActive(): boolean {
    const plan = this.#last?.plan;
    return plan === undefined || plan.busy.size > 0 || plan.isWaiting;
  }

  describe(): PlacementReport["plan"] {
    if (this.#last === undefined) return undefined;
    const { busy, obstacles, drains } = this.#last.plan;
    return {
      busy: [...busy],
      obstacles: obstacles.map(({ space, message }) => ({
        space,
        message: this.#withNames(message),
      })),
      drains: Object.fromEntries(
        [...drains].map(([peer, drain]) => [peer, this.#drainWithNames(drain)]),
      ),
    };
  }

  /** Begins the next round without a pause. */
  wake(): void {
    this.#isRoundRequested = true;
    if (!this.#isRunning) this.#runIn(0);
  }

  /** Carries out a `DrainAction`. @throws `RangeError` with the reason for a refusal. */
  async drain(peer: string, isDrained: boolean): Promise<void> {
    const { clock } = this.#init.context;
    // An obstacle may be brief, such as an election, so the drain is refused only if it stays blocked for a while.
    for (const endMs = clock.monotonic() + placement.answerMs; isDrained; ) {
      const reason = this.#whyNotDrain(peer, await this.#freshRound());
      if (reason === undefined) break;
      if (clock.monotonic() >= endMs)
        throw new RangeError(this.#withNames(`${peer} cannot be drained: ${reason}`));
      await sleep(clock, placement.busyRoundMs, this.#closing.signal);
    }
    await this.#commit(isDrained ? { drain: [peer] } : { undrain: [peer] });
    await this.#freshRound();
  }

  /** Carries out a `RetireAction`. @throws `RangeError` with the reason for a refusal. */
  async retire(space: string, force: boolean): Promise<void> {
    if (space === defaultSpace) throw new RangeError("the default space cannot be retired");
    const { records, reports } = await this.#freshRound();
    const record = records.spaces.find(({ name }) => name === space);
    if (record === undefined) throw new RangeError(`there is no space "${space}"`);
    const held = [...reports.values()].flatMap(({ holds }) => holds);
    // A move needs both of its spaces to finish, so the other space would be stuck in it forever.
    if (held.some(({ leads }) => leads?.moving?.includes(space)))
      throw new RangeError(
        `the space "${space}" takes part in a move: finish that, or run \`mosaik data move --cancel\`. If the space is lost, run \`mosaik data recreate ${quoteArguments(space)}\` first`,
      );
    const leads = replicasIn(reports, space).find((replica) => replica.leads)?.leads;
    if (!force && record.state !== "retired" && leads?.isEmpty !== true) {
      const why = leads
        ? "still has collections: move or drop them"
        : "does not answer, so it may have data";
      throw new RangeError(`the space "${space}" ${why}. To retire it all the same, pass --force`);
    }
    const instance = replicasIn(reports, space).find(({ isBlank }) => !isBlank)?.instance;
    const retired = {
      ...recordIn(records.spaces, space, "retired"),
      ...(instance && { retiredInstance: instance }),
    };
    await this.#commit({ spaces: [retired] });
    await this.#freshRound();
  }

  /** Carries out a `RecreateAction` for a named space. @throws `RangeError` with the reason for a refusal. */
  async recreate(space: string): Promise<void> {
    const { records, reports, silent } = await this.#freshRound();
    const record = records.spaces.find(({ name }) => name === space);
    if (record === undefined) throw new RangeError(`there is no space "${space}"`);
    if (replicasIn(reports, space).some(({ isBlank }) => !isBlank)) throw stillHasData(space);
    if (silent.length > 0)
      throw new RangeError(this.#withNames(`${silent[0]} does not answer, and may hold the space`));
    const generation = record.generation + 1;
    await this.#commit({ spaces: [{ ...record, generation, state: "wanted", founders: [] }] });
    await this.#freshRound();
  }

  [Symbol.dispose](): void {
    this.#closing.abort(notThePlanner());
    this.#timer?.cancel();
    this.#catalog[Symbol.dispose]();
    for (const { link } of this.#channels.values()) link.close();
    this.#problems[Symbol.dispose]();
  }

  #dataNodes(): PeerId[] {
    return dataNodesOffering(this.#init.context, this.#init.discovery, placementOffer).sort();
  }

  async #freshRound(): Promise<PollRound> {
    for (;;) {
      this.wake();
      await abortable(this.#next.promise, this.#closing.signal);
      if (this.#last !== undefined) return this.#last.round;
    }
  }

  #runIn(waitMs: number): void {
    this.#timer?.cancel();
    if (this.#closing.signal.aborted) return;
    this.#timer = this.#init.context.clock.after(waitMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const ended = this.#next;
    this.#next = Promise.withResolvers();
    this.#isRunning = true;
    this.#isRoundRequested = false;
    try {
      await this.#round();
    } catch (error) {
      this.#logFailure(error);
      this.#last = undefined; // its orders are out of date
      this.#isRoundRequested = false;
    }
    this.#isRunning = false;
    const isBusy = this.#last === undefined || this.#last.plan.busy.size > 0;
    this.#runIn(
      this.#isRoundRequested ? 0 : isBusy ? placement.busyRoundMs : placement.idleRoundMs,
    );
    ended.resolve();
  }

  #logFailure(error: unknown): void {
    const { log } = this.#init.context;
    if (error instanceof InvariantError && !this.#loggedBugs.has(error.message)) {
      this.#loggedBugs.add(error.message);
      log.error("the planner broke an invariant, so its plan was dropped; please report this", {
        error,
      });
    } else log.debug("a round of the planner failed, and is repeated", { error });
  }

  async #round(): Promise<void> {
    const { context, member } = this.#init;
    const before = this.#last;
    // A leader that has been replaced without knowing it must not give orders.
    if (before?.plan.orders.size) await member.group.readBarrier();
    const peers = this.#dataNodes();
    for (const [peer, { link }] of this.#channels) if (!peers.includes(peer)) link.close();
    const askedAtMs = context.clock.monotonic();
    const memory = before && { attendance: before.plan.healthHistory };
    const answers = await Promise.all(
      peers.map((peer) => this.#ask(peer, { ...this.#pollFor(peer), ...memory })),
    );
    this.#closing.signal.throwIfAborted();
    const reports = new Map<string, PlacementNodeReport>();
    for (const [at, peer] of peers.entries()) if (answers[at]) reports.set(peer, answers[at]);
    const silent = peers.filter((peer) => !reports.has(peer));
    const { records } = member.machine.head;
    const nowMs = context.clock.monotonic();
    const round = this.#withTemporaryDrains({ reports, silent, records, nowMs });
    const plan = this.#planner.plan(round);
    this.#last = { round, plan, askedAtMs };
    this.#showObstacles(plan, round.nowMs);
    const drain = this.#nextToDrain(round);
    if (plan.spaces !== records.spaces || drain.length > 0)
      await this.#commit({
        spaces: plan.spaces.filter((one) => !records.spaces.includes(one)),
        drain,
      });
    // A changed plan is sent at once. If the plan has not changed, its orders are sent again in the next regular round.
    this.#isRoundRequested ||=
      records !== member.machine.head.records ||
      before === undefined ||
      !isSameValue(summaryOf(before.round, before.plan), summaryOf(round, plan));
  }

  /** Accepts the drains of closing data nodes that the others can do without, and adds them to a round. */
  #withTemporaryDrains(round: PollRound): PollRound {
    const { reports, records } = round;
    const accepted = this.#temporaryDrains;
    const extended = (): PollRound => ({
      ...round,
      records: { ...records, drained: [...records.drained, ...accepted] },
    });
    for (const peer of accepted) if (!reports.get(peer)?.isDrainTemporary) accepted.delete(peer);
    for (const [peer, { wantsToLeave, isDrainTemporary }] of reports) {
      if (!wantsToLeave || !isDrainTemporary) continue;
      if (this.#planner.whyNotDrain(peer, extended()) === undefined) accepted.add(peer);
    }
    return extended();
  }

  /**
   * Returns at most one data node that has called `leave()` and can be drained. The others wait for a later round,
   * because two data nodes might each be able to leave only if the other one stays.
   */
  #nextToDrain(round: PollRound): string[] {
    const before = this.#blockedSinceMs;
    this.#blockedSinceMs = new Map();
    this.#refusals.clear();
    for (const [peer, { wantsToLeave, isDrainTemporary }] of round.reports) {
      if (!wantsToLeave || round.records.drained.includes(peer)) continue;
      const reason = this.#whyNotDrain(peer, round, isDrainTemporary);
      if (reason === undefined) return isDrainTemporary ? [] : [peer];
      // The refusal is delayed, because a space may be electing a leader, or a replacement may have only just started.
      const sinceMs = before.get(peer) ?? round.nowMs;
      this.#blockedSinceMs.set(peer, sinceMs);
      if (round.nowMs - sinceMs >= placement.answerMs)
        this.#refusals.set(peer, { state: "blocked", reason });
    }
    return [];
  }

  #whyNotDrain(peer: string, round: PollRound, isTemporary = false): string | undefined {
    const { drained } = this.#init.member.machine.head.records;
    if (!isTemporary && drained.length >= drainedNodesMax && !drained.includes(peer))
      return `at most ${drainedNodesMax} data nodes can be drained; run \`mosaik data drain --undo NODE\` for some that are gone for good`;
    return this.#planner.whyNotDrain(peer, round);
  }

  #pollFor(peer: PeerId): Poll {
    const records = this.#init.member.machine.head.records.spaces;
    if (!this.#last?.round.reports.has(peer)) return { records, orders: [], settled: [] };
    const { orders, settled, intact, drains } = this.#last.plan;
    // An older report may come from the very machine that this data node replaces.
    const openedAtMs = this.#channels.get(peer)?.openedAtMs ?? Infinity;
    const isFresh = peer === this.#init.context.peer || this.#last.askedAtMs > openedAtMs;
    // A drain that has begun goes on once its obstacle has gone, so only a refusal ends the wait of `leave()`.
    const drain = this.#refusals.get(peer) ?? drains.get(peer);
    const isRefused = this.#refusals.has(peer);
    const outcome = drain &&
      (isRefused || drain.state === "done") && { drain: this.#drainWithNames(drain) };
    return {
      records,
      orders: orders.get(peer) ?? [],
      settled,
      ...(isFresh && { intact }),
      ...outcome,
    };
  }

  async #ask(peer: PeerId, poll: Poll): Promise<PlacementNodeReport | undefined> {
    const { context, answer } = this.#init;
    const deadline = new Deadline(context.clock, placement.answerMs, {
      signal: this.#closing.signal,
    });
    const { signal } = deadline;
    try {
      if (peer === context.peer) return await abortable(answer(poll), signal);
      const channel = this.#channels.get(peer) ?? (await this.#open(peer, signal));
      const { promise, resolve } = Promise.withResolvers<PlacementNodeReport | undefined>();
      channel.answered = resolve;
      channel.link.send({ kind: "poll", poll });
      const report = await abortable(promise, signal);
      // The catalog may be out of date. The tickets that the data node has shown on its connection decide.
      return context.gate.allows({ peer }, keepData) ? report : undefined;
    } catch {
      // A late report must not be taken for the answer to the next poll. The next round dials again.
      this.#channels.get(peer)?.link.close();
      this.#channels.delete(peer);
      return undefined;
    } finally {
      deadline[Symbol.dispose]();
    }
  }

  async #open(peer: PeerId, signal: AbortSignal): Promise<PollChannel> {
    const link = await this.#init.context.open(placementProtocol, peer, { signal });
    const openedAtMs = this.#init.context.clock.monotonic();
    const channel: PollChannel = { link, openedAtMs, answered: () => {} };
    this.#channels.set(peer, channel);
    link.listen({
      message: (message) =>
        channel.answered(message.kind === "report" ? message.report : undefined),
      closed: () => {
        if (this.#channels.get(peer) === channel) this.#channels.delete(peer);
        channel.answered(undefined);
      },
    });
    return channel;
  }

  async #commit({ spaces = [], drain = [], undrain = [] }: Partial<RecordsChange>): Promise<void> {
    await this.#init.member.group.propose({ kind: "records", spaces, drain, undrain });
  }

  #showObstacles({ obstacles }: PlacementPlan, nowMs: number): void {
    const before = this.#obstacleSinceMs;
    this.#obstacleSinceMs = new Map();
    this.#problems.replace(() => {
      for (const { space, message } of obstacles) {
        const sinceMs = before.get(space) ?? nowMs;
        this.#obstacleSinceMs.set(space, sinceMs);
        if (nowMs - sinceMs >= placement.obstacleReportMs)
          this.#problems.set(PlacementBlocked, { space }, this.#withNames(message));
      }
    });
  }

  #withNames(text: string): string {
    return this.#init.context.names.inText(text);
  }

  #drainWithNames(drain: Drain): Drain {
    return drain.reason === undefined ? drain : { ...drain, reason: this.#withNames(drain.reason) };
  }
}

/** The error for an action that must be sent to the current planner. A `RangeError` would mean a final refusal. */
export function notThePlanner(): MosaikError {
  return new MosaikError(
    "UNAVAILABLE",
    "this data node does not lead the default space; try again",
  );
}

/** The refusal to recreate a space whose data still exists. */
export function stillHasData(space: string): RangeError {
  return new RangeError(
    `a data node still has data of the space "${space}", so nothing was changed: to go on with that data, use \`mosaik data recover --space ${quoteForShell(space)}\``,
  );
}

function replicasIn(reports: PollRound["reports"], space: string) {
  return [...reports.values()].flatMap(({ holds }) => holds.filter((one) => one.space === space));
}

/** What counts as a change between two rounds. It omits the sizes and positions in orders, which every write changes. */
function summaryOf({ reports }: PollRound, { orders, settled, intact, drains }: PlacementPlan) {
  const steps = [...orders].flatMap(([peer, list]) =>
    list.map(({ kind, space }) => ({ peer, kind, space })),
  );
  return { answered: [...reports.keys()], steps, settled, intact, drains };
}
