import { isMosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import {
  type Conditions,
  isCalm,
  type Machine,
  type Process,
  type Simulation,
  type Workload,
  type WorkloadRun,
} from "@mosaik/simulator";
import { z } from "zod";
import { defineCell, type SharedCell } from "../../../src/index.ts";
import { updateBugs } from "./planted-bugs.ts";

/** Each update appends a character of its own, so the final text is the order in which they were applied. */
const Story = defineCell("updates-story", { schema: z.object({ text: z.string() }) });

const faults = [
  "kill-leader",
  "isolate-leader",
  "pause-leader",
  "isolate-client",
  "lossy",
  "slow-disk",
  "transfer",
] as const;
const mischiefs = ["throws", "is invalid", "is slow", "hangs", "is hasty", "aborts"] as const;

interface Plan {
  readonly clients: number;
  readonly conditions: Partial<Conditions>;
}

/** One call of `update`. */
interface Call {
  readonly client: Machine;
  readonly mark: string;
  readonly kind: (typeof mischiefs)[number] | "behaves";
  outcome: "applied" | "failed" | "unknown";
  /** The text that its result or its own error has revealed. */
  seen?: string;
}

/** Thrown by a callback on purpose. */
class Refusal extends Error {}

/**
 * Bursts of updates of one key from several clients, among which some callbacks misbehave. Each update is applied at
 * most once and in the order of its client's calls, and no result or error rests on a value that was not committed.
 * In a calm cluster, every well-behaved update succeeds.
 */
export const updates: Workload<Plan> = {
  name: "updates",
  plan: (dice, seed) => ({
    clients: dice.pick([2, 3, 6]),
    conditions: {
      faults: seed % 2 === 1 ? [] : dice.sample(faults, 3),
      latencyMsMax: 8,
      stormMs: 8_000,
    },
  }),
  conditions: (plan) => plan.conditions,
  plantedBugs: updateBugs,
  create: (sim, plan) => new UpdatesRun(sim, plan),
};

class UpdatesRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #clients: readonly Machine[];
  readonly #calls: Call[] = [];
  #text = "";

  constructor(sim: Simulation, plan: Plan) {
    this.#sim = sim;
    this.#clients = Array.from({ length: plan.clients }, (_, at) =>
      sim.addMachine({ name: `updater ${at}` }),
    );
  }

  async start(): Promise<void> {
    for (const client of this.#clients) await client.start();
    await this.#sim.untilSettled();
    for (const { process } of this.#clients) await process?.node.open(Story);
  }

  async act(): Promise<void> {
    const play = () =>
      Promise.all(this.#clients.map(({ process }) => process && this.#play(process)));
    await play();
    if (this.#sim.faults.length === 0) return;
    await this.#sim.untilCalm();
    await play();
  }

  /** The last update writes, so that no commit that is still in doubt can follow it. */
  async settle(): Promise<void> {
    const story = await this.#clients[0]?.process?.node.open(Story);
    if (story === undefined) return this.#sim.violation("the first client has ended");
    this.#text = (await story.update((value) => value, { initial: { text: "" } })).text;
  }

  *check(): Generator<string> {
    const text = this.#text;
    const latest = new Map<Machine, number>();
    for (const [number, { client, mark, kind, outcome, seen }] of this.#calls.entries()) {
      const name = `update ${number}, which ${kind},`;
      const at = text.indexOf(mark);
      this.#sim.count(outcome);
      if (seen !== undefined && !text.startsWith(seen))
        yield `${name} has revealed a value that was never committed`;
      if (at < 0) {
        if (outcome === "applied") yield `${name} was acknowledged but lost`;
        continue;
      }
      if (outcome === "failed") yield `${name} was applied although it had failed`;
      if (text.lastIndexOf(mark) !== at) yield `${name} was applied twice`;
      if (outcome === "applied" && seen?.length !== at + 1) yield `${name} has another's result`;
      if (at < (latest.get(client) ?? 0)) yield `${name} has overtaken an update of its client`;
      latest.set(client, at);
    }
  }

  /** Makes bursts while the storm lasts, and at least one. */
  async #play(process: Process): Promise<void> {
    const { node, dice, clock } = process;
    const story = await node.open(Story);
    const calls: Promise<void>[] = [];
    do {
      for (let left = dice.pick([1, 5, 30]); left > 0; left--)
        calls.push(this.#update(process, story));
      await sleep(clock, dice.between(10, 600));
    } while (this.#sim.isStormy);
    await Promise.all(calls);
  }

  async #update(
    { machine, dice, clock }: Process,
    story: SharedCell<{ text: string }>,
  ): Promise<void> {
    const kind = dice.chance(0.8) ? "behaves" : dice.pick(mischiefs);
    const mark = String.fromCharCode(0x100 + this.#calls.length);
    const call: Call = { client: machine, mark, kind, outcome: "failed" };
    this.#calls.push(call);
    const change = async (value: { text: string }): Promise<{ text: string }> => {
      const before = value.text;
      value.text += mark;
      if (kind === "throws") throw new Refusal(before);
      if (kind === "is slow") await sleep(clock, dice.between(1, 30));
      if (kind === "hangs") await new Promise(() => {});
      return kind === "is invalid" ? ({} as never) : value; // which the schema refuses
    };
    const abort = new AbortController();
    if (kind === "aborts") clock.after(dice.between(1, 100), () => abort.abort());
    const timeoutMs = kind === "hangs" || kind === "is hasty" ? dice.between(1, 150) : undefined;
    const options = { initial: { text: "" }, signal: abort.signal, timeoutMs };
    const calledAt = this.#sim.now;
    try {
      call.seen = (await story.update(change, options)).text;
      call.outcome = "applied";
    } catch (error) {
      if (error instanceof Refusal) call.seen = error.message;
      if (isMosaikError(error, "UNKNOWN_OUTCOME")) call.outcome = "unknown";
      const mustSucceed = kind === "behaves" || kind === "is slow";
      if (
        mustSucceed &&
        (isCalm(this.#sim.faults, calledAt, this.#sim.now) || !isMosaikError(error))
      )
        this.#sim.violation(`an update that ${kind} has failed with ${error}`);
    }
  }
}
