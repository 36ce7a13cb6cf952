import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { watchNetwork } from "mosaik/operations";
import { placement as limits } from "../../../src/config.ts";
import { DrainAction, PlacementSection } from "../../../src/internal.ts";
import { Application } from "./application.ts";
import { type Copy, domainsOf, PlacementModel } from "./model.ts";
import { drawPlan, type Plan, probationMs, quotas, replaceAfterMs, type Step } from "./plan.ts";
import { placementBugs } from "./planted-bugs.ts";

/** A network in which nothing has changed for this long is at rest, in milliseconds. */
const restMs = limits.stableMs + 3_000;
/** The time in which a network must come to rest, and a machine must be emptied, in milliseconds. */
const patienceMs = 180_000;
/** The most faults that are aimed at copies in one seed, so that the copies end. */
const aimedFaultsMax = 4;

/**
 * Machines with the same command share several spaces. An operator adds and drains machines while an application
 * writes and holds locks. The network must then come to rest, pass a trial, and come to rest again.
 */
export const placement: Workload<Plan> = {
  name: "placement",
  plan: drawPlan,
  conditions: ({ spaces, faults }) => ({
    spaces: Object.keys(spaces),
    sharesDataNodes: true,
    replaceAfterMs,
    probationMs,
    snapshotEntries: 40,
    faults,
    faultEveryMs: 5_000,
    stormMs: faults.length === 0 ? 0 : 20_000,
  }),
  plantedBugs: placementBugs,
  create: (sim, plan, dice) => new PlacementRun(sim, plan, dice),
};

class PlacementRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #model: PlacementModel;
  readonly #client: Machine;
  readonly #applications = new Map<string, Application>();
  #aimedFaults = 0;
  #mayBeOnProbation: boolean;

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    this.#mayBeOnProbation = plan.faults.length > 0;
    this.#model = new PlacementModel(sim);
    for (const machine of sim.dataNodes) this.#equip(machine, "large");
    this.#client = sim.addMachine({ name: "application", isSpared: true });
  }

  async start(): Promise<void> {
    await this.#client.start();
    await this.#sim.untilSettled();
    await Promise.all(Object.entries(this.#plan.spaces).map((one) => this.#use(...one)));
  }

  async act(): Promise<void> {
    this.#model.onCopy = (copy) => void this.#disturb(copy);
    for (const step of this.#plan.steps) {
      await this.#take(step);
      await this.#sim.sleep(this.#dice.between(500, 4_000));
    }
  }

  async settle(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    const { trial } = this.#plan;
    await this.#rest();
    model.onCopy = () => {};
    const { moves, changedAt } = model;
    sim.trace(`trial: ${trial}`);
    this.#mayBeOnProbation = trial !== "nothing";
    await this.#try();
    await this.#rest();
    if (trial === "nothing" && model.changedAt > changedAt)
      sim.violation("a network at rest has changed by itself");
    if (trial === "rollout" && model.moves > moves)
      sim.violation("a rolling restart has moved data");
    if (this.#plan.hasDomains) await this.#checkVerdict();
    await Promise.all([...this.#applications.values()].map((one) => one.verify()));
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  #equip(machine: Machine, size: keyof typeof quotas): Machine {
    machine.quotaBytes = quotas[size];
    // Copies would otherwise be over before a fault could hit them.
    machine.diskSlowness = this.#dice.pick([1, 5, 15]);
    if (this.#plan.hasDomains) machine.tags = [`failure-domain=${this.#dice.between(1, 3)}`];
    return machine;
  }

  async #use(space: string, bytes: number): Promise<void> {
    const { process } = this.#client;
    invariant(process !== undefined, "no fault hits the application");
    const application = new Application(this.#sim, this.#model, process, space, bytes);
    this.#applications.set(space, application);
    await application.start();
  }

  /** Aims a fault at the target of a copy, at its source, or at the planner. */
  async #disturb({ space, target }: Copy): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    const { faults } = this.#plan;
    if (faults.length === 0 || this.#aimedFaults >= aimedFaultsMax || dice.chance(0.4)) return;
    this.#aimedFaults++;
    await sim.sleep(dice.between(0, dice.pick([100, 1_500])));
    const victim = dice.pick([target, sim.leaderOf(space), sim.leaderOf("default")]);
    sim.count("faultsInCopies");
    await sim.inflict(dice.pick(faults), { victim, space });
  }

  async #take(step: Step): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    sim.trace(`step: ${JSON.stringify(step)}`);
    switch (step.kind) {
      case "grow": {
        const added = step.machines.map((size) => this.#equip(sim.addDataNode("default"), size));
        await Promise.all(added.map((machine) => machine.start()));
        return sim.expect("the new machines are ready", () => added.every(isReady), patienceMs);
      }
      case "drain":
        return this.#drain(this.#dice.pick(model.able), step.by);
      case "undo": {
        const machine = this.#dice.pick([...model.drained]);
        model.drained.delete(machine);
        return this.#insist(`undo the drain of ${machine.name}`, () => this.#ask(machine, "undo"));
      }
      case "swell":
        return this.#dice.pick([...this.#applications.values()]).swell(0.55 * quotas.large);
      case "reinstall": {
        using _harm = model.noteHarm();
        const added: Machine[] = [];
        while (added.length < 3) {
          const options = { seeds: sim.dataNodes.map(({ address }) => address) };
          const machine = this.#equip(sim.addDataNode("default", { options }), "large");
          machine.joinOnly = true;
          added.push(machine);
        }
        using _cut = sim.network.partition(added.map(({ peer }) => peer));
        await Promise.all(added.map((machine) => machine.start()));
        return await sim.sleep(15_000);
      }
      case "measure": {
        await this.#rest();
        const busiest = Math.max(...sim.dataNodes.map((machine) => model.bytesOn(machine)));
        return sim.count(`busiestBytesOf${model.able.length}`, busiest);
      }
    }
  }

  async #drain(machine: Machine, by: "leave" | "action"): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    if (model.able.length <= 3) {
      // After a fault, a request may fail for other reasons, and still take effect.
      if (!model.isCalmSince(sim.now)) return;
      if (await this.#ask(machine, by)) sim.violation(`${machine.name} may go without a successor`);
      return sim.count("refusedDrains");
    }
    await this.#insist(`drain ${machine.name}`, () => this.#ask(machine, by));
    const isEmpty = (): boolean => model.spacesOf(machine).length === 0;
    await sim.expect(`${machine.name} is empty`, isEmpty, by === "leave" ? 0 : patienceMs);
    // The action does not wait, and a copy to the machine may have been ordered just before it.
    if (by === "action")
      await this.#insist("wait for the drain", () => this.#ask(machine, "leave"));
    model.drained.add(machine);
    sim.count("drains");
  }

  /** Returns whether the request has succeeded. */
  async #ask(machine: Machine, what: "leave" | "action" | "undo"): Promise<boolean> {
    const process = (what === "leave" ? machine : this.#sim.leaderOf("default"))?.process;
    if (process === undefined || process.isPaused || process.isClosing) return false;
    const { node } = process;
    const request = async (): Promise<boolean> => {
      try {
        if (what === "leave") await node.dataNode?.leave();
        else {
          await using inspection = await node.diagnostics.inspect(node.peer);
          await inspection.act(DrainAction, { peer: machine.peer, isDrained: what === "action" });
        }
        return true;
      } catch (error) {
        if (!isMosaikError(error)) throw error;
        this.#sim.trace(`${what} of ${machine.name} fails: ${error}`);
        return false;
      }
    };
    // The promises of a process that crashes never settle.
    return Promise.race([request(), process.ended.then(() => false)]);
  }

  /** Repeats a request. It may be refused even without faults, because a leader is handing over. */
  async #insist(what: string, request: () => Promise<boolean>): Promise<void> {
    const sim = this.#sim;
    let isDone = false;
    void (async () => {
      while (!(await request())) await sim.sleep(1_000);
      isDone = true;
    })();
    await sim.expect(`the operator can ${what}`, () => isDone, patienceMs);
  }

  async #rest(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    let unsettledAt = sim.now;
    const isAtRest = (): boolean => {
      if (!sim.isSettled || sim.nemesis.ongoing.length > 0) unsettledAt = sim.now;
      // Balancing may go on when the probation of a machine ends.
      if (this.#mayBeOnProbation && sim.now - unsettledAt <= probationMs + 3_000) return false;
      return sim.now - Math.max(unsettledAt, model.changedAt) > restMs;
    };
    await sim.expect("the network is at rest", isAtRest, patienceMs);
    for (const violation of model.checkAtRest(this.#plan.hasDomains)) sim.violation(violation);
  }

  /** At rest, the verdict names exactly the spaces that the loss of one of several failure domains would stop. */
  async #checkVerdict(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    const node = sim.leaderOf("default")?.process?.node;
    invariant(node !== undefined, "a network at rest has a leader");
    using watch = watchNetwork(node);
    const { problems } = await watch.settle();
    const named = domainsOf(sim.dataNodes.filter((machine) => !model.drained.has(machine)));
    for (const space of sim.conditions.spaces) {
      const isAtRisk = named > 1 && domainsOf(model.membersOf(space)) < 3;
      const expected = isAtRisk ? (named > 2 ? "warning" : "notice") : "nothing";
      const title = `The space ${space} depends on one failure domain`;
      const actual = problems.find((problem) => problem.title === title)?.severity ?? "nothing";
      if (actual !== expected)
        sim.violation(`the domains of ${space} give ${actual} instead of ${expected}`);
      if (isAtRisk) sim.count("spacesInOneDomain");
    }
  }

  async #try(): Promise<void> {
    switch (this.#plan.trial) {
      case "nothing":
        return;
      case "rollout":
        return this.#restartAll();
      case "return":
        return this.#loseHolder();
      case "freeze":
        return this.#freezePlanner();
      case "flapping":
        return this.#flap();
      case "outsiders":
        return this.#cutOffOutsiders();
      case "lost-space":
        return this.#loseSpace();
      case "restore":
        return this.#restore();
    }
  }

  async #restartAll(change?: (machine: Machine) => void): Promise<void> {
    const sim = this.#sim;
    for (const machine of sim.dataNodes) {
      change?.(machine);
      await machine.restart("close", this.#dice.between(300, 3_000));
      // A new space keeps its machines from being settled until it has enough founders.
      await sim.expect("the next machine may stop", () => sim.dataNodes.every(isHealthy));
    }
  }

  /** A holder stays dead until it is replaced. It returns with its files just when its space lacks another replica. */
  async #loseHolder(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    using _harm = model.noteHarm();
    const dead = this.#dice.pick(model.membersOf("big"));
    dead.crash("dropped");
    const isReplaced = (): boolean => !model.membersOf("big").includes(dead);
    await sim.expect(`${dead.name} is replaced`, isReplaced, replaceAfterMs + patienceMs);
    await sim.sleep(2_000);
    const other = this.#dice.pick(model.membersOf("big"));
    await Promise.all([other.restart("killed", 10_000), sim.sleep(4_000).then(() => dead.start())]);
  }

  /** The planner's machine freezes for long enough to lose what it leads, and must then be given nothing to lead. */
  async #freezePlanner(): Promise<void> {
    const sim = this.#sim;
    using _harm = this.#model.noteHarm();
    const frozen = sim.leaderOf("default");
    invariant(frozen !== undefined, "a network at rest has a leader");
    const leads = (): boolean =>
      sim.conditions.spaces.some((space) => sim.leaderOf(space) === frozen);
    {
      using _pause = frozen.pause();
      await sim.sleep(3_000);
      await sim.expect("others lead", () =>
        sim.conditions.spaces.every((space) => (sim.leaderOf(space) ?? frozen) !== frozen),
      );
    }
    if (await sim.until(leads, probationMs - 500))
      sim.violation(`${frozen.name} leads again soon after its freeze`);
  }

  /** A holder is never away for long, but again and again. The planner moves between its absences. */
  async #flap(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    using _harm = model.noteHarm();
    const space = this.#dice.pick(sim.conditions.spaces);
    const holder = this.#dice.pick(model.membersOf(space));
    for (let absences = 0; model.membersOf(space).includes(holder); absences++) {
      if (absences === 8)
        return sim.violation(`${holder.name} keeps ${space} despite its absences`);
      await holder.restart("close", replaceAfterMs * 0.6);
      await sim.sleep(2_000);
      const planner = sim.leaderOf("default");
      const next = this.#dice.pick(model.membersOf("default").filter((one) => one !== planner));
      // The absences must add up whether or not the planner changes.
      planner
        ?.groupOf("default")
        ?.transferLeadership(next.peer)
        .catch(() => {});
      await sim.sleep(2_000);
    }
  }

  /** Machines without a copy of the default space lose their power, and then reach only each other and three new ones. */
  async #cutOffOutsiders(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    const outsiders = () =>
      sim.dataNodes.filter((one) => !model.membersOf("default").includes(one));
    while (outsiders().length === 0) {
      await this.#take({ kind: "grow", machines: ["large"] });
      await this.#rest();
    }
    using _harm = model.noteHarm();
    const old = outsiders();
    const options = { seeds: old.map(({ address }) => address) };
    const added = [1, 2, 3].map(() =>
      this.#equip(sim.addDataNode("default", { options }), "large"),
    );
    using _cut = sim.network.partition([...old, ...added].map(({ peer }) => peer));
    await Promise.all(old.map((machine) => machine.restart("dropped", 100)));
    await Promise.all(added.map((machine) => machine.start()));
    await sim.sleep(10_000);
  }

  /** All holders of a named space are dead for longer than the planner waits, beside enough machines to found it again. */
  async #loseSpace(): Promise<void> {
    const model = this.#model;
    using _harm = model.noteHarm();
    const harmOf = (holders: readonly Machine[]): number =>
      holders.filter((holder) => model.membersOf("default").includes(holder)).length;
    const named = this.#sim.conditions.spaces.slice(1).map((space) => model.membersOf(space));
    const [holders = []] = named.sort((a, b) => harmOf(a) - harmOf(b));
    await Promise.all(holders.map((holder) => holder.restart("killed", replaceAfterMs + 5_000)));
  }

  /** The default space is restored from a backup that is older than a named space. */
  async #restore(): Promise<void> {
    const [sim, model] = [this.#sim, this.#model];
    const inspectLeader = async () => {
      const leader = sim.leaderOf("default");
      const [node, group] = [leader?.process?.node, leader?.groupOf("default")?.id];
      invariant(node !== undefined && group !== undefined, "a network at rest has a leader");
      return { inspection: await node.diagnostics.inspect(node.peer), group };
    };
    // The backup has a drain that is undone before the restore.
    const undone = model.able.length > 3 ? this.#dice.pick(model.able) : undefined;
    if (undone !== undefined) {
      await this.#drain(undone, "action");
      await this.#rest();
    }
    const backup: Uint8Array[] = [];
    const source = await inspectLeader();
    for await (const part of downloadSnapshot(source.inspection, source.group)) backup.push(part);
    if (undone !== undefined) {
      model.drained.delete(undone);
      await this.#insist(`undo the drain of ${undone.name}`, () => this.#ask(undone, "undo"));
    }
    await this.#restartAll((machine) => {
      machine.spaces = [...machine.spaces, "late"];
    });
    await sim.expect("the new space has started", () => model.membersOf("late").length > 0);
    await this.#use("late", 0);
    await this.#rest();

    const application = this.#applications.get("default");
    invariant(application !== undefined, "every space is used");
    using _harm = model.noteHarm();
    model.restores++;
    application.isBeingRestored = true;
    const target = await inspectLeader();
    await uploadSnapshot(target.inspection, target.group, backup);
    await sim.sleep(1_000);
    await sim.untilSettled();
    await application.verify();
    application.isBeingRestored = false;
    await this.#rest();
    const { plan } = await (await inspectLeader()).inspection.read(PlacementSection);
    for (const machine of sim.dataNodes)
      if ((plan?.drains[machine.peer] !== undefined) !== model.drained.has(machine))
        sim.violation(`the restore has changed whether ${machine.name} is drained`);
  }
}

function isReady({ dataNode }: Machine): boolean {
  return dataNode !== undefined && dataNode.unreadySpace === undefined;
}

function isHealthy(machine: Machine): boolean {
  const replicas = [...(machine.dataNode?.spaces.values() ?? [])];
  return isReady(machine) && replicas.every(({ settled }) => settled);
}
