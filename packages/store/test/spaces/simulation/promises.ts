import { isMosaikError } from "@mosaik/primitives";
import {
  abandonedMoveMsMax,
  type Dice,
  type Machine,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { type MoveOptions, moveData, readMove } from "@mosaik/store/internal";
import { defineList, defineMap, defineQueue, type Node } from "mosaik";
import { z } from "zod";
import { collect } from "../../jobs/setup.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import { checkSequence } from "./model.ts";
import { promiseBugs } from "./planted-bugs.ts";
import type { Write } from "./tenant.ts";

const spaces = ["default", "other"] as const;
const schema = z.string();
const Line = defineList("promised-line", { schema });
const Jobs = defineQueue("promised-jobs", { schema });
const Notes = defineMap("promised-notes", { schema });
/** Each collection is a page of its own, so these make a copy long without making it large. */
const pages = [..."abcdef"].map((letter) => defineMap(`promised-${letter}`, { schema }));
const [lock, election] = ["promised-door", "promised-chair"];
const set = {
  collections: [Line, Jobs, Notes, ...pages].map(({ name }) => name),
  locks: [lock],
  elections: [election],
};

/** How long a move waits for jobs and locks, in milliseconds. */
const drainMs = 5_000;
/** The time for the few requests and the poll with which a wait ends, in milliseconds. */
const reactionMs = 750;

const steps = ["finishing-jobs", "finishing-locks", "copying", "switching", "committed"] as const;

type Trial =
  | { readonly kind: "slow-copy" }
  | { readonly kind: "busy"; readonly with: "job" | "lock" }
  | Abandonment;

interface Abandonment {
  readonly kind: "killed" | "paused";
  readonly at: (typeof steps)[number];
  /** When the leader of the source is killed, in milliseconds after the mover has stopped. */
  readonly failoverMs: number | undefined;
}

/**
 * What a move may cost an application: its writes wait while the copy progresses, the data nodes end a move whose mover
 * has gone, and only a forced move interrupts jobs or locks. These promises have time limits, so each trial has only the
 * faults that it names.
 */
export const movePromises: Workload<readonly Trial[]> = {
  name: "move-promises",
  plan: (dice) => {
    const abandonment = (kind: Abandonment["kind"], at: Abandonment["at"]): Trial => ({
      kind,
      at,
      // The second range is the time in which the leader takes over.
      failoverMs: dice.pick([undefined, dice.between(0, 7_000), dice.between(6_500, 7_700)]),
    });
    const trials: Trial[] = [
      { kind: "slow-copy" },
      { kind: "busy", with: "job" },
      { kind: "busy", with: "lock" },
      abandonment("killed", dice.pick(steps)),
      abandonment("paused", dice.pick(steps)),
      abandonment(dice.pick(["killed", "paused"]), "committed"),
    ];
    return dice.sample(trials, trials.length);
  },
  conditions: () => ({ spaces }),
  plantedBugs: promiseBugs,
  create: (sim, plan, dice) => new PromisesRun(sim, plan, dice),
};

class PromisesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: readonly Trial[];
  readonly #dice: Dice;
  readonly #application: Machine;
  readonly #mover: Machine;
  readonly #writes: Write[] = [];
  readonly #pending: Promise<void>[] = [];
  /** The jobs that have started, with the time and the signal of their first runs. A job "long" runs until it is aborted. */
  readonly #runs = new Map<string, { readonly at: number; readonly signal: AbortSignal }>();
  #leadership: AbortSignal | undefined;
  #space: string = spaces[0];

  constructor(sim: Simulation, plan: readonly Trial[], dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#application = sim.addMachine({ name: "patient application", isSpared: true });
    this.#mover = sim.addMachine({ name: "mortal mover" });
  }

  async start(): Promise<void> {
    await this.#sim.untilSettled();
    await Promise.all([this.#application.start(), this.#mover.start()]);
    const node = this.#node;
    for (const map of [Notes, ...pages]) await (await node.open(map)).set("first", "");
    await node.open(Line);
    (await node.open(Jobs)).work(
      async (value, { signal }) => {
        if (this.#runs.has(value)) return;
        this.#runs.set(value, { at: this.#sim.now, signal });
        if (value === "long") await aborted(signal);
      },
      { concurrency: 2 },
    );
    void node.lead(election, ({ signal }) => {
      this.#leadership = signal;
      return aborted(signal);
    });
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    for (const trial of this.#plan) {
      await sim.expect("the election has a leader", () => this.#leadership?.aborted === false);
      sim.trace(`trial: ${JSON.stringify(trial)}`);
      const first = this.#writes.length;
      {
        using _writing = await this.#keepWriting();
        if (trial.kind === "slow-copy") await this.#copySlowly();
        else if (trial.kind === "busy") await this.#moveBesideWork(trial.with);
        else await this.#abandon(trial);
      }
      await Promise.all(this.#pending.splice(0));
      const failed = this.#writes.slice(first).find(({ outcome }) => outcome !== "ok");
      const hasFailover = "failoverMs" in trial && trial.failoverMs !== undefined;
      if (failed !== undefined && !hasFailover)
        sim.violation(`a write has failed in ${JSON.stringify(trial)}: ${JSON.stringify(failed)}`);
      await sim.nemesis.healed();
      await sim.untilSettled();
      this.#space = await this.#findSet();
    }
  }

  async settle(): Promise<void> {
    const sim = this.#sim;
    const line = await this.#node.open(Line);
    const values = await insist(sim, () => collect(line.values()));
    for (const problem of checkSequence("line", this.#writes, values)) sim.violation(problem);
    if (await (await this.#node.open(Notes)).has("late"))
      sim.violation("a transaction has been applied after its timeout");
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  /** The mover rests after each page, so the copy takes far longer than the ten seconds of a request. */
  async #copySlowly(): Promise<void> {
    const sim = this.#sim;
    let timingOut: Promise<void> | undefined;
    const { pausedMs } = await this.#move({
      onProgress: ({ step }) => {
        if (step !== "copying") return;
        timingOut ??= this.#timeOut();
        const ms = this.#dice.between(2_000, 4_000);
        void sim.inflict("pause-client", { victim: this.#mover, ms });
      },
    });
    await timingOut;
    if (pausedMs < 15_000) sim.violation(`the slow copy has taken only ${pausedMs} ms`);
  }

  /** A write with a timeout of its own does not wait any longer than that. */
  async #timeOut(): Promise<void> {
    const sim = this.#sim;
    const [calledAt, timeoutMs] = [sim.now, 3_000];
    await this.#node
      .transaction((tx) => tx.open(Notes).set("late", ""), { timeoutMs })
      .catch((error: unknown) => {
        if (!isMosaikError(error, "UNAVAILABLE", "moving")) throw error;
      });
    if (sim.now > calledAt + timeoutMs + reactionMs)
      sim.violation(`a transaction of ${timeoutMs} ms has taken ${sim.now - calledAt} ms`);
  }

  /** A job or a lock outlasts the wait of a move, which fails, and then succeeds with force. */
  async #moveBesideWork(work: "job" | "lock"): Promise<void> {
    const sim = this.#sim;
    const jobs = await this.#node.open(Jobs);
    const run = async (value: string) => {
      await jobs.add(value);
      await sim.expect(`the job ${value} has started`, () => this.#runs.has(value));
      return this.#runs.get(value);
    };
    const held = work === "job" ? await run("long") : await this.#node.lock(lock);
    let waiting: Promise<number> | undefined;
    const timeJob = async (): Promise<number> => {
      const addedAt = sim.now;
      return ((await run(`beside the ${work}`))?.at ?? sim.now) - addedAt;
    };
    const onProgress = (): void => {
      waiting ??= timeJob();
    };
    const outcome = await this.#move({ onProgress }).catch((error: unknown) => error);
    if (!isMosaikError(outcome, "REJECTED"))
      return sim.violation(`a move beside a ${work} has ended with ${JSON.stringify(outcome)}`);
    const waitedMs = (await waiting) ?? 0;
    sim.trace(`a new job has waited for ${waitedMs} ms`);
    if (waitedMs > drainMs + reactionMs)
      sim.violation(`a move has held back a new job for ${waitedMs} ms`);
    await sim.sleep(3_000); // A holder hears of a revocation with its next renewal.
    if (held?.signal.aborted) sim.violation(`a move has interrupted a ${work} without force`);
    await this.#move({ force: true });
    await sim.expect(`force has interrupted the ${work}`, () => held?.signal.aborted === true, 0);
  }

  /** The mover stops at a step. If it was only paused, it goes on after the data nodes have ended its move. */
  async #abandon({ kind, at, failoverMs }: Abandonment): Promise<void> {
    const sim = this.#sim;
    const { from, to } = this.#route;
    const reached = Promise.withResolvers<void>();
    using harm = new DisposableStack();
    let hasReached = false;
    const moving = this.#move({
      force: this.#dice.chance(0.5),
      onProgress: ({ step }) => {
        if (hasReached || step !== (at === "committed" ? "switching" : at)) return;
        hasReached = true;
        // The mover can still commit, but it cannot make the target serve.
        const targets = sim.dataNodesOf(to).map(({ peer }) => peer);
        if (at === "committed") harm.use(sim.network.partitionOneWay([this.#mover.peer], targets));
        reached.resolve();
      },
    }).catch((error: unknown) => error);
    await reached.promise;
    await sim.sleep(at === "committed" ? 200 : this.#dice.between(0, 20));
    if (kind === "killed") this.#mover.crash();
    else harm.use(this.#mover.pause());
    const stoppedAt = sim.now;
    const failover =
      failoverMs === undefined
        ? undefined
        : sim.sleep(failoverMs).then(() => sim.inflict("kill-leader", { space: from, ms: 15_000 }));

    const { client } = this.#node.data;
    for (let isOver = false; !isOver; await sim.sleep(100)) {
      const moves = await Promise.all(spaces.map((space) => readMove(client, space).catch(String)));
      const isWritten = this.#writes.some(
        ({ calledAt, outcome }) => calledAt > stoppedAt && outcome === "ok",
      );
      isOver = isWritten && moves.every((move) => move === undefined);
      if (sim.now > stoppedAt + abandonedMoveMsMax)
        return sim.violation(`the move of a ${kind} mover has not ended: ${JSON.stringify(moves)}`);
    }
    sim.trace(`the move has ended after ${sim.now - stoppedAt} ms`);
    const space = await this.#findSet();
    sim.count(space === to ? "finishedByLeader" : "calledOffByLeader");
    if (at === "committed" && space !== to) sim.violation("a committed move was called off");

    harm.dispose();
    if (kind === "killed") await this.#mover.start();
    else if (!((await moving) instanceof Error) && space !== to)
      sim.violation("a mover that woke up claims a move that was called off");
    await failover;
    if ((await this.#findSet()) !== space) sim.violation("a mover that woke up has moved the set");
  }

  #move(options: MoveOptions) {
    return moveData(
      this.#mover.runningProcess.node.data.client,
      { ...set, ...this.#route },
      options,
    );
  }

  get #route(): { readonly from: string; readonly to: string } {
    const [one, other] = spaces;
    return { from: this.#space, to: this.#space === one ? other : one };
  }

  get #node(): Node {
    return this.#application.runningProcess.node;
  }

  /** The space that has the set. It is a violation if that is not exactly one. */
  async #findSet(): Promise<string> {
    const stored = await insist(this.#sim, () => this.#node.data.list());
    const places = stored.filter(({ name }) => set.collections.includes(name));
    const [space = "", ...others] = new Set(places.map(({ space = "default" }) => space));
    if (others.length > 0 || places.length !== set.collections.length)
      this.#sim.violation(`the set is not in exactly one space: ${JSON.stringify(places)}`);
    return space;
  }

  /** Pushes a value now and then, without waiting for the answers, until the result is disposed of. */
  async #keepWriting(): Promise<Disposable> {
    const sim = this.#sim;
    const line = await this.#node.open(Line);
    let isWriting = true;
    const push = async (): Promise<void> => {
      const write: Write = {
        value: String(this.#writes.length),
        writer: this.#application.name,
        calledAt: sim.now,
        returnedAt: Number.POSITIVE_INFINITY,
        outcome: "unknown",
      };
      this.#writes.push(write);
      write.outcome = await line.push(write.value).then(
        () => "ok" as const,
        (error: unknown) => (isMosaikError(error, "UNKNOWN_OUTCOME") ? "unknown" : "failed"),
      );
      write.returnedAt = sim.now;
    };
    void (async () => {
      for (; isWriting; await sim.sleep(this.#dice.between(100, 900))) this.#pending.push(push());
    })();
    return {
      [Symbol.dispose]: () => {
        isWriting = false;
      },
    };
  }
}

function aborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener("abort", resolve));
}
