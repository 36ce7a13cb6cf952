import { isMosaikError } from "@mosaik/primitives";
import type { Dice, Machine, Workload, WorkloadRun } from "@mosaik/simulator";
import { z } from "zod";
import { Registry } from "../../../../src/engine/registry.ts";
import { defineMap } from "../../../../src/index.ts";
import type { ConsumerGroupStatus, EventLog } from "../../../../src/replay/event-log/index.ts";
import { logLimits } from "../../../../src/replay/event-log/operations/limits.ts";
import { builtInKinds, latestLevel } from "../../../../src/server/kinds.ts";
import { collect } from "../../../jobs/setup.ts";
import { insist } from "../../../jobs/simulation/expectations.ts";
import { checkGroup } from "../../simulation/group-model.ts";
import { defineLog, Journal, type Stage, type Value } from "../../simulation/journal.ts";
import { moveGroup } from "../../simulation/move.ts";
import { WorkerProcess } from "../../simulation/worker-process.ts";
import { Customers } from "./customers.ts";
import { discardKey, discardWaiting } from "./discards.ts";
import { lowLimits, type Plan, planOf, settings, type Turmoil } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

const Ballast = defineMap("ballast", { schema: z.string() });
/** How long the groups may take to work off everything once no key fails, in milliseconds. */
const endingMsMax = 300_000;

/**
 * Hundreds of keys fail and pile up events, until their groups stop at the limit of level 2. The level then rises, and
 * healthy keys must go on. Seeks, a retention, discards, a full space and failovers meet the rise, and the pages of
 * offsets afterwards. In the end all keys recover, and the journal must fit the model of consumer groups.
 */
export const failingKeys: Workload<Plan> = {
  name: "failing-keys",
  plan: planOf,
  conditions: ({ dataNodes }) => ({ dataNodes, stormMs: 0, latencyMsMax: 3 }),
  limits: ({ hasLowLimits, savedBytes }) => [
    [logLimits, { savedBytes, ...(hasLowLimits && lowLimits) }],
  ],
  plantedBugs,
  create: (sim, plan, dice) => new Story({ sim, plan, journal: new Journal(sim) }, dice),
};

class Story implements WorkloadRun {
  readonly #stage: Stage<Plan>;
  readonly #dice: Dice;
  readonly #customers: Customers;
  readonly #operator: Machine;
  readonly #workers: readonly Machine[];
  /** The data node that keeps the space at level 2 until it is upgraded. */
  readonly #outdated: Machine;
  readonly #verdict: string[] = [];
  #hasRetention = false;
  #ballastEntries = 0;

  constructor(stage: Stage<Plan>, dice: Dice) {
    const { sim, plan } = stage;
    this.#stage = stage;
    this.#dice = dice;
    this.#customers = new Customers(stage, sim.dice("customers"));
    for (const machine of sim.dataNodes) machine.quotaBytes = settings.quotaBytes;
    this.#outdated = dice.pick(sim.dataNodes);
    this.#outdated.registry = new Registry(builtInKinds, 2);
    this.#operator = sim.addMachine({ name: "operator", isSpared: true });
    const isDown = (key = ""): boolean => this.#customers.down.has(key);
    const duties = { groups: plan.groups, retry: settings.retry, isDown };
    this.#workers = [0, 1].map((slot) =>
      sim.addMachine({
        name: `worker ${slot}`,
        program: (process) => new WorkerProcess(stage, process, "new", duties),
      }),
    );
  }

  async start(): Promise<void> {
    await this.#stage.sim.untilSettled();
    await Promise.all([this.#operator, ...this.#workers].map((machine) => machine.start()));
  }

  async settle(): Promise<void> {
    const { sim, plan } = this.#stage;
    const log = await this.#operator.runningProcess.node.open(defineLog(plan));
    await this.#pileUp(log);
    await this.#turmoil(log, "rise");
    await this.#emptyBallast();
    await this.#expectHealthyKeysToGoOn(log);
    await this.#turmoil(log, "later");
    if (!plan.fullDuring.includes("later")) await this.#expectHealthyKeysToGoOn(log);
    this.#customers.down.clear();
    sim.trace("all keys recover");
    await this.#expectGroups(log, "have no lag", endingMsMax, ({ lag }) => lag === 0);
    await this.#judge(log);
  }

  check(): string[] {
    return this.#verdict;
  }

  /** The offset of a gap would discard all of that gap, so nothing is discarded under a retention. */
  get #mayDiscard(): boolean {
    return this.#stage.plan.groups.includes("billing") && !this.#hasRetention;
  }

  /** Appends the backlogs, at which the groups must stop. Otherwise the rise would have few cursors to convert. */
  async #pileUp(log: EventLog<Value>): Promise<void> {
    const { sim } = this.#stage;
    await this.#expectGroups(log, "have their workers", 10_000, ({ workers }) => workers === 2);
    await this.#append(log, this.#customers.drawKeys(1));
    await sim.sleep(2_000);
    const { nextOffset, groups } = await log.status();
    for (const group of groups) {
      sim.count("pendingAtRise", group.pending);
      if (group.nextOffset === nextOffset)
        sim.violation(`${group.name} has passed the limit of level 2: ${JSON.stringify(group)}`);
    }
  }

  /** Lets everything that the plan has for a turmoil happen side by side. */
  async #turmoil(log: EventLog<Value>, turmoil: Turmoil): Promise<void> {
    const { sim, plan } = this.#stage;
    const { move, retention, groups, fullDuring } = plan;
    if (this.#mayDiscard) await discardWaiting(this.#stage, log, this.#customers.down, this.#dice);
    if (this.#mayDiscard && turmoil === "later") await this.#discardKeys(log);
    const deeds = [
      () => this.#append(log, this.#customers.drawKeys(0.1)),
      () => this.#recoverSome(),
      () => this.#inflictFaults(),
    ];
    if (turmoil === "rise") deeds.push(() => this.#raiseLevel(log));
    if (groups.includes("replay") && move.during === turmoil) deeds.push(() => this.#move(log));
    if (retention?.during === turmoil) deeds.push(() => this.#retain(log, retention.share));
    if (fullDuring.includes(turmoil)) deeds.push(() => this.#fillSpace());
    await Promise.all(
      deeds.map((deed) => sim.sleep(this.#dice.between(0, settings.turmoilMs)).then(deed)),
    );
    await sim.untilSettled();
  }

  async #append(log: EventLog<Value>, keys: readonly string[]): Promise<void> {
    await this.#customers.append(this.#operator.runningProcess, log, keys);
  }

  async #raiseLevel(log: EventLog<Value>): Promise<void> {
    const { sim, plan } = this.#stage;
    this.#outdated.registry = undefined;
    await this.#outdated.restart(this.#dice.pick(["close", "killed"]), 100);
    await sim.expect(
      "the level has risen",
      () => sim.leaderOf("default")?.status?.machineVersion === latestLevel,
    );
    sim.trace("the level has risen");
    // The group is still behind, and its cursors still have their overflow ranges. A fault could hide what was discarded.
    if (this.#mayDiscard && plan.faults.length === 0 && plan.retention?.during !== "rise")
      await this.#discardKeys(log);
    // The next leader has to go on with whatever the conversion of the cursors has reached.
    if (plan.faults.length > 0 && this.#dice.chance(0.5)) await sim.inflict("kill-leader");
  }

  /** Discards some keys that never recover before the end, while more of their events arrive. */
  async #discardKeys(log: EventLog<Value>): Promise<void> {
    for (const key of this.#dice.sample(this.#customers.hopeless, 3)) {
      const more = Array.from({ length: 20 }, () => key);
      await Promise.all([discardKey(this.#stage, log, key), this.#append(log, more)]);
    }
  }

  async #inflictFaults(): Promise<void> {
    const { sim, plan } = this.#stage;
    for (const fault of plan.faults) await sim.inflict(fault);
  }

  /** Lets a few keys with long backlogs succeed for a while, so that they stop in the middle of a page. */
  async #recoverSome(): Promise<void> {
    const { sim, journal } = this.#stage;
    const { down, flaky } = this.#customers;
    const keys = this.#dice.sample(flaky, 8);
    const runs = Object.values(journal.groups).map((group) => group.runs);
    const marks = runs.map(({ length }) => length);
    for (const key of keys) down.delete(key);
    const hasResumed = (): boolean =>
      runs.some((list, at) =>
        list.slice(marks[at]).some((run) => run.hasSucceeded && keys.includes(run.event.key ?? "")),
      );
    await sim.until(hasResumed, settings.retry.backoffMs);
    for (const key of keys) down.add(key);
  }

  async #move(log: EventLog<Value>): Promise<void> {
    const { sim, plan } = this.#stage;
    const { nextOffset, groups } = await insist(sim, () => log.status());
    const reached = groups.find(({ name }) => name === "replay")?.nextOffset ?? 0;
    const { to } = plan.move;
    const offset = this.#dice.between(0, to === "back" ? reached : nextOffset);
    await moveGroup(this.#stage, log, to === "latest" ? to : offset);
    sim.count("moves");
  }

  async #retain(log: EventLog<Value>, share: number): Promise<void> {
    const { sim } = this.#stage;
    const bytes = Math.ceil(share * (await insist(sim, () => log.status())).bytes);
    sim.trace(`the log keeps ${bytes} bytes`);
    this.#hasRetention = true;
    await insist(sim, () => log.configure({ retain: { bytes } }));
  }

  /** Writes ever smaller values until the space has no room for a hundred bytes. */
  async #fillSpace(): Promise<void> {
    const { sim } = this.#stage;
    const ballast = await insist(sim, () => this.#operator.runningProcess.node.open(Ballast));
    for (let length = 500_000; length >= 100; ) {
      const key = String(this.#ballastEntries++);
      try {
        await insist(sim, () => ballast.set(key, "x".repeat(length)));
      } catch (error) {
        if (!isMosaikError(error, "QUOTA_EXCEEDED")) throw error;
        length = Math.floor(length / 4);
      }
    }
    sim.trace("the space is full");
    sim.count("fullSpaces");
  }

  async #emptyBallast(): Promise<void> {
    const { node } = this.#operator.runningProcess;
    if (this.#ballastEntries > 0)
      await insist(this.#stage.sim, async () => (await node.open(Ballast)).clear());
  }

  /** In a calm cluster, the groups pass all waiting events, and then handle the events of healthy keys at once. */
  async #expectHealthyKeysToGoOn(log: EventLog<Value>): Promise<void> {
    const { sim, plan, journal } = this.#stage;
    const customers = this.#customers;
    await sim.untilCalm();
    const { nextOffset } = await log.status();
    const hasPassed = (group: ConsumerGroupStatus): boolean => group.nextOffset === nextOffset;
    await this.#expectGroups(log, "have passed the failing keys", settings.catchUpMs, hasPassed);
    const keys = [...customers.drawKeys(0.05), ...customers.healthy];
    const events = await customers.append(this.#operator.runningProcess, log, keys);
    const healthy = events.filter(({ key = "" }) => customers.healthy.includes(key));
    const unhandled = () =>
      plan.groups.flatMap((name) => {
        const runs = journal.groups[name].runs.filter(({ hasSucceeded }) => hasSucceeded);
        const handled = new Set(runs.map(({ event }) => event));
        return healthy.filter((event) => !handled.has(event)).map(({ offset }) => offset);
      });
    if (!(await sim.until(() => unhandled().length === 0, settings.healthyWaitMs)))
      sim.violation(`the events [${unhandled()}] of healthy keys were held up`);
    sim.count("healthyEventsInTime", healthy.length);
  }

  /** Waits until something is true of all groups. It is a violation if that takes too long. */
  async #expectGroups(
    log: EventLog<Value>,
    what: string,
    withinMs: number,
    holds: (group: ConsumerGroupStatus) => boolean,
  ): Promise<void> {
    const { sim, plan } = this.#stage;
    for (const endMs = sim.now + withinMs; ; await sim.sleep(250)) {
      const status = await insist(sim, () => log.status());
      if (status.groups.filter(holds).length === plan.groups.length) return;
      if (sim.now > endMs)
        return sim.violation(`not all groups ${what} in ${withinMs} ms: ${JSON.stringify(status)}`);
    }
  }

  async #judge(log: EventLog<Value>): Promise<void> {
    const { sim, journal } = this.#stage;
    const { firstOffset, nextOffset, groups } = await log.status();
    journal.seeRemoval(firstOffset);
    const ending = { nextOffset, effects: new Map(), faults: sim.faults };
    for (const name of this.#stage.plan.groups) {
      const group = journal.groups[name];
      const status = groups.find((one) => one.name === name);
      // Each event has endless attempts, so none may be given up.
      const letters = await collect(log.consumerGroup(name).deadLetters());
      group.end = status && { status, deadLetters: new Set() };
      const problems = [
        ...letters.map(({ offset, error }) => `${offset} is a dead letter: ${error}`),
        ...group.runs
          .filter(({ offset, hasSucceeded }) => hasSucceeded && group.discarded.has(offset))
          .map(({ offset }) => `${offset} was handled, although it was discarded`),
        ...checkGroup(this.#stage, name, ending),
      ];
      for (const problem of problems.slice(0, 20))
        this.#verdict.push(`in the group ${name}, ${problem}`);
      sim.count("eventRuns", group.runs.length);
      sim.count("gapsOfKeys", group.gaps.filter(({ key }) => key !== undefined).length);
    }
    sim.count("events", nextOffset);
  }
}
