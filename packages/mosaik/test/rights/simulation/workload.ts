import { MosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { z } from "zod";
import {
  defineTopic,
  type PeerDecision,
  type PeerRule,
  type TicketHolder,
  type TicketRule,
} from "../../../src/index.ts";
import { judge, type ModelledRule } from "./model.ts";
import { type Probe, paths } from "./paths.ts";
import { type Plan, planOf, rulePlanOf, runMs } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** A link for calls closes when it has been idle for this long. */
const idleLinkMs = 60_000;

/** The rules that must answer `{ until }`: `admit`, and those on the paths of groups. */
const rulesWithUntil = new Set(["admit", "observe", "bond"]);
/** The lifetime of a yes that outlasts every run. */
const distantMs = 86_400_000;

const Unrelated = defineTopic("unrelated", { schema: z.number() });

/** A host guards all that it offers with asynchronous rules that change their minds about its guests, throw and hang. */
export const rules: Workload<Plan> = {
  name: "rules",
  plan: planOf,
  conditions: () => ({ dataNodes: 0, stormMs: runMs }),
  plantedBugs,
  create: (sim, plan, dice) => new RulesRun(sim, plan, dice),
};

class RulesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #plan: Plan;
  readonly #dice: Dice;
  readonly #models = new Map<PeerRule, ModelledRule>();
  readonly #admit: TicketRule | undefined;
  readonly #host: Machine;
  readonly #guests: Machine[];

  constructor(sim: Simulation, plan: Plan, dice: Dice) {
    this.#sim = sim;
    this.#plan = plan;
    this.#dice = dice;
    const admit = plan.hasAdmit ? this.#createRule("admit") : undefined;
    this.#admit = admit;
    this.#host = sim.addMachine({
      name: "the host",
      ...(admit && { options: { admit, grants: { "*": ["*"] } } }),
    });
    this.#guests = plan.idleMs.map((_, at) => sim.addMachine({ name: `guest ${at}` }));
  }

  async start(): Promise<void> {
    for (const machine of [this.#host, ...this.#guests]) await machine.start();
  }

  async act(): Promise<void> {
    const sim = this.#sim;
    const host = this.#host.runningProcess.node;
    const uses = Object.entries(paths).flatMap(([path, open]) => {
      const rules = [this.#createRule(path), this.#createRule(path)] as const;
      return this.#guests.map(async (machine, at) => {
        const probes = await open({
          sim,
          host,
          guest: machine.runningProcess.node,
          name: `${path}-${at}`,
          rules,
        });
        await Promise.all(probes.map((probe) => this.#keepUsing(probe, at)));
      });
    });
    const pauses = this.#plan.pauses.map(async ({ machine, from, to }) => {
      await sim.sleep(from - sim.now);
      using _ = [this.#host, ...this.#guests][machine]?.pause();
      await sim.sleep(to - from);
    });
    await Promise.all([...uses, ...pauses, this.#keepChangingOffers()]);
  }

  async settle(): Promise<void> {
    const { status } = this.#host.runningProcess.node;
    const isOver = () => status.value.problems.every(({ name }) => name !== "rule.failing");
    const episodes = [...this.#models.values()].flatMap((model) => model.episodes.flat());
    await this.#sim.sleep(Math.max(0, ...episodes.map(({ to }) => to - this.#sim.now)));
    await this.#sim.expect("the host reports no failing rule", isOver, 26_000);
  }

  check(): string[] {
    return [];
  }

  #createRule(name: string): TicketRule {
    const plan = rulePlanOf(this.#dice, this.#plan);
    const model: ModelledRule = {
      ...plan,
      lifetimeMs: plan.lifetimeMs ?? (rulesWithUntil.has(name) ? distantMs : undefined),
      until: [],
    };
    this.#sim.trace(`a rule of ${name}: ${JSON.stringify(model)}`);
    const rule = async ({ peer }: TicketHolder, now: number): Promise<PeerDecision> => {
      const guest = this.#guests.findIndex((machine) => machine.peer === peer);
      if (guest < 0) return { until: new Date(now + distantMs) };
      const askedAt = this.#sim.now;
      const { latencyMs, lifetimeMs, episodes } = model;
      const episode = episodes[guest]?.find(({ from, to }) => from <= askedAt && askedAt < to);
      this.#sim.count("questions");
      await sleep(this.#host.runningProcess.clock, latencyMs);
      switch (episode?.mood ?? "yes") {
        case "no":
          return false;
        case "throws":
          throw new Error("the database refuses connections");
        case "unavailable":
          throw new MosaikError("UNAVAILABLE", "no data node answers");
        case "hangs":
          return new Promise(() => {});
        case "yes":
          model.until[guest] = askedAt + (lifetimeMs ?? Number.POSITIVE_INFINITY);
          return lifetimeMs === undefined || { until: new Date(now + lifetimeMs) };
      }
    };
    this.#models.set(rule, model);
    return rule as TicketRule; // it answers `true` only where that is allowed
  }

  async #keepChangingOffers(): Promise<void> {
    const sim = this.#sim;
    const { guest, everyMs } = this.#plan.offers;
    const machine = this.#guests[guest];
    if (machine === undefined) throw new Error(`there is no guest ${guest}`);
    for (; sim.now < runMs; await sim.sleep(everyMs)) {
      await using _ = await machine.runningProcess.node.topics.subscribe(Unrelated, "all");
      sim.count("new offers");
      await sim.sleep(everyMs);
    }
  }

  async #keepUsing(probe: Probe, guest: number): Promise<void> {
    const sim = this.#sim;
    const modelsOf = (some: readonly (PeerRule | undefined)[]) =>
      some.flatMap((rule) => (rule && this.#models.get(rule)) ?? []);
    const idleMs = this.#plan.idleMs[guest] ?? 0;
    const everyMs = { flow: 400, command: idleMs, call: idleMs, visit: 20_000 }[probe.kind];
    const isNew = probe.kind === "visit" || (probe.kind === "call" && idleMs > 2 * idleLinkMs);
    const rules = modelsOf([...probe.rules, this.#admit]);
    const newFor = isNew ? modelsOf(probe.rules) : [];
    const pauses = this.#plan.pauses.filter(
      ({ machine }) => machine === 0 || machine === guest + 1,
    );
    for (; sim.now < runMs; await sim.sleep(everyMs)) {
      if (pauses.some(({ from, to }) => from <= sim.now && sim.now <= to)) continue;
      const from = sim.now;
      const isServed = await probe.use();
      sim.count(isServed ? "served" : "refused");
      const broken = judge({ guest, rules, newFor, from, to: sim.now, isServed }, pauses);
      if (broken !== undefined) return sim.violation(`${probe.name} ${broken}`);
    }
  }
}
