import { defineMachine, type Group, GroupKey, groups } from "@mosaik/groups";
import { isMosaikError, type MosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import type {
  Dice,
  FaultName,
  Machine,
  Process,
  Simulation,
  Workload,
  WorkloadRun,
} from "@mosaik/simulator";
import { tolerate } from "../caller.ts";
import { plantedBugs } from "./planted-bugs.ts";

/** A command. Its id counts the calls of all processes. */
interface Block {
  readonly id: number;
  readonly padding?: string;
}

const Chain = defineMachine("chain", {
  initial: () => ({ blocks: [] as { id: number; term: number }[] }),
  apply: { seal: ({ blocks }, { id }: Block, { term }) => blocks.push({ id, term }) },
  query: { blocks: ({ blocks }) => blocks, height: ({ blocks }) => blocks.length },
});
type ChainGroup = Group<typeof Chain>;

interface SealCall {
  readonly process: Process;
  /** The term of the run that has sent it. */
  readonly token: number | undefined;
  /** The height that it has returned, or that it is known not to have been applied. */
  outcome?: number | "refused";
}

/** The errors that say that a command was not applied. */
const refusals = ["NO_QUORUM", "OVERLOADED", "CLOSED"] as const;

const faults: readonly FaultName[] = [
  "pause",
  "kill",
  "restart",
  "isolate",
  "one-way",
  "stall",
  "reset",
  "lossy",
];

/**
 * Three members build a chain, from their runs of `lead` and beside them. When the storm is over, the group may be
 * overloaded. Then a member that has been away catches up over a slow link while web servers start.
 *
 * 1. A command of a run, with or without its signal, is in the log with the run's term, or not at all.
 * 2. The commands of a process are applied at most once and in their order, whichever of them are aborted.
 * 3. A command gets its own result. One that was refused, or aborted before it could be sent, is never applied.
 * 4. A new observer that is online has all that was acknowledged some seconds before it started.
 */
export const sequencer: Workload<{
  readonly faults: readonly FaultName[];
  readonly hasOverload: boolean;
}> = {
  name: "sequencer",
  plan: (dice, seed) => ({
    faults: dice.sample(faults, dice.between(0, 3)),
    hasOverload: seed % 3 === 2,
  }),
  conditions: ({ faults }) => ({ dataNodes: 0, faults, faultEveryMs: 4_000, stormMs: 12_000 }),
  plantedBugs,
  create: (sim, { hasOverload }, dice) => new Sequencer(sim, dice, hasOverload),
};

class Sequencer implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #hasOverload: boolean;
  readonly #members: Machine[];
  readonly #chains = new Map<Process | undefined, ChainGroup>();
  readonly #calls: SealCall[] = [];
  #blocks: readonly { id: number; term: number }[] = [];

  constructor(sim: Simulation, dice: Dice, hasOverload: boolean) {
    this.#hasOverload = hasOverload;
    this.#sim = sim;
    this.#dice = dice;
    const program = (process: Process) => {
      this.#serve(process).catch((error: unknown) => process.isAlive && tolerate(error));
      return {};
    };
    this.#members = [0, 1, 2].map((slot) =>
      sim.addMachine({ name: `sequencer ${slot}`, keepsIdentity: true, program }),
    );
  }

  async start(): Promise<void> {
    for (const machine of this.#members) await machine.start();
    await this.#untilSettled();
  }

  /** Takes the leader away for longer than an election, but not for as long as its commands wait. */
  async act(): Promise<void> {
    const [sim, dice] = [this.#sim, this.#dice];
    for (await sim.sleep(1_000); sim.isStormy; await sim.sleep(2_000)) {
      const victim = this.#members.find((machine) => this.#statusOf(machine)?.isLeader);
      const fault = dice.pick<FaultName>(["isolate", "pause"]);
      if (victim) await sim.inflict(fault, { victim, ms: dice.between(3_000, 6_000) });
    }
  }

  async settle(): Promise<void> {
    await this.#untilSettled();
    const [away, writer] = this.#dice.sample(this.#members, 2);
    const chain = this.#chains.get(writer?.process);
    if (!away || !writer?.process || !chain) throw new Error("the members are not running");
    if (this.#hasOverload) await this.#overload(writer.process, chain);
    await this.#catchUpBesideObservers(away, writer.process, chain);
    this.#blocks = (await chain.query("blocks", undefined, { consistency: "strong" })).value;
  }

  *check(): Generator<string> {
    const latestIds = new Map<Process | undefined, number>();
    for (const { id, term } of this.#blocks) {
      const { process, token = term, outcome } = this.#calls[id] ?? {};
      if (token !== term)
        yield `a command of the run of term ${token} has entered the log in term ${term}`;
      if (outcome === "refused") yield `the refused command ${id} was applied`;
      if (id <= (latestIds.get(process) ?? -1))
        yield `the command ${id} is repeated or out of order`;
      latestIds.set(process, id);
    }
    for (const [id, { outcome }] of this.#calls.entries()) {
      if (typeof outcome === "number" && this.#blocks[outcome - 1]?.id !== id)
        yield `the command ${id} is not at the height ${outcome} that it has returned`;
    }
  }

  /** Sends three times as much as the links can carry, and waits until the group has recovered. */
  async #overload(writer: Process, chain: ChainGroup): Promise<void> {
    const slow = this.#sim.degradeNetwork({ bytesPerSecond: 50_000 });
    const calls: Promise<void>[] = [];
    for (; calls.length < 150; await this.#sim.sleep(100))
      calls.push(this.#seal(writer, chain, { padding: "x".repeat(15_000) }));
    await Promise.all(calls);
    slow[Symbol.dispose]();
    await this.#untilSettled();
  }

  async #catchUpBesideObservers(away: Machine, writer: Process, chain: ChainGroup): Promise<void> {
    const sim = this.#sim;
    const observers = [0, 1, 2].map((slot) =>
      sim.addMachine({ name: `web ${slot}`, services: () => ({ groups: groups() }) }),
    );
    const fault = this.#dice.pick<FaultName>(["kill", "isolate"]);
    const returned = sim.inflict(fault, { victim: away, ms: 14_000 });
    for (const observer of observers) await observer.start();
    await sim.sleep(6_000);
    for (let page = 0; page < 6; page++)
      await this.#seal(writer, chain, { padding: "x".repeat(50_000) });
    const { value: height } = await chain.query("height");
    using _slow = sim.degradeNetwork({ bytesPerSecond: 125_000 });
    await returned;
    await sim.expect(
      "the member has found its leader",
      () => this.#statusOf(away)?.leader !== undefined,
    );
    const observe = async ({ name, process }: Machine): Promise<void> => {
      const copy = process && (await join(process));
      await copy?.when.online();
      const { value = 0 } = (await copy?.query("height")) ?? {};
      if (value < height) sim.violation(`${name} is online at the height ${value} of ${height}`);
    };
    await Promise.all(observers.map(observe));
  }

  async #serve(process: Process): Promise<void> {
    const { clock, dice } = process;
    const chain = await join(process);
    this.#chains.set(process, chain);
    void chain.lead(async ({ signal, token }) => {
      for (; ; await sleep(clock, 200, signal)) {
        if (!this.#sim.isStormy) continue;
        void this.#seal(process, chain, { token, ...(dice.chance(0.5) && { signal }) });
      }
    });
    for (; !process.isClosing; await sleep(clock, dice.between(100, 1_000))) {
      for (let left = this.#sim.isStormy ? dice.between(1, 4) : 0; left > 0; left--) {
        const stop = dice.chance(0.5) ? new AbortController() : undefined;
        void this.#seal(process, chain, { ...(stop && { signal: stop.signal }) });
        const call = this.#calls.at(-1);
        if (stop === undefined || call === undefined) continue;
        if (dice.chance(0.7)) clock.after(dice.pick([1, 10, 2_000]), () => stop.abort());
        else {
          stop.abort();
          call.outcome = "refused";
        }
      }
    }
  }

  async #seal(
    process: Process,
    chain: ChainGroup,
    { token, padding = "", ...options }: { signal?: AbortSignal; token?: number; padding?: string },
  ): Promise<void> {
    const call: SealCall = { process, token };
    const block = { id: this.#calls.push(call) - 1, padding };
    try {
      if (options.signal && process.dice.chance(0.3)) await chain.feed("seal", block, options);
      else call.outcome = await chain.execute("seal", block, options);
    } catch (error) {
      if (error === options.signal?.reason) this.#sim.count(token ? "abortedByLead" : "aborted");
      else if (refusals.some((code) => isMosaikError(error, code))) {
        call.outcome = "refused";
        this.#sim.count((error as MosaikError).code); // checked above
      } else if (process.isAlive) tolerate(error);
    }
  }

  #statusOf({ process }: Machine) {
    return this.#chains.get(process)?.status.value;
  }

  #untilSettled(): Promise<void> {
    return this.#sim.expect("the members have settled", () =>
      this.#members.every((machine) => this.#statusOf(machine)?.settled),
    );
  }
}

function join({ node }: Process): Promise<ChainGroup> {
  return node.groups.join(Chain, { key: GroupKey.of(new Uint8Array(16).fill(2)), founders: 3 });
}
