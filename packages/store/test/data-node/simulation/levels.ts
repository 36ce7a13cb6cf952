import { isMosaikError } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import type { Dice, Machine, Simulation, Workload, WorkloadRun } from "@mosaik/simulator";
import { defineMap, type Node } from "mosaik";
import { z } from "zod";
import type { CollectionDefinition, TransactionExecutor } from "../../../src/client/definition.ts";
import { deleteEntry } from "../../../src/engine/entry-operations.ts";
import { call } from "../../../src/engine/operation.ts";
import { newKind, newRead, newWrite, nextLevel, nextRelease } from "../next-release.ts";
import { levelBugs } from "./planted-bugs.ts";

interface Plan {
  readonly isDurable: boolean;
  readonly snapshotEntries: number | undefined;
}

const endings = ["close", "killed", "dropped", "torn"] as const;
const Marks = defineMap("level-marks", { schema: z.number() });
/** The same map, with a handle that adds any call to a commit, as a method of the next release would. */
const Deferring: CollectionDefinition<unknown, TransactionExecutor> = {
  name: Marks.name,
  kind: Marks.kind,
  codec: Marks.codec,
  space: Marks.space,
  createHandle: () => undefined,
  createTransactionHandle: (transaction) => transaction,
};
const outages: readonly string[] = ["UNAVAILABLE", "NO_QUORUM", "UNKNOWN_OUTCOME", "TIMEOUT"];

/**
 * Two of three data nodes go back and forth between this release and the next, while a client of the next release keeps
 * trying what is new. Nothing new may work before the third is upgraded, and nothing old may return once it has worked.
 */
export const levels: Workload<Plan> = {
  name: "levels",
  plan: (dice, seed) => ({
    isDurable: seed % 3 !== 0,
    snapshotEntries: dice.pick([undefined, 30]),
  }),
  conditions: (plan) => ({ ...plan, stormMs: 0, dataNodes: 3 }),
  plantedBugs: levelBugs,
  create: (sim, _plan, dice) => new LevelsRun(sim, dice),
};

class LevelsRun implements WorkloadRun {
  readonly #sim: Simulation;
  readonly #dice: Dice;
  readonly #client: Machine;
  /** Whether each key must exist in the end. Keys with an unknown outcome are left out. */
  readonly #expected = new Map<string, boolean>();
  #phase: "mixed" | "upgraded" | "switched" = "mixed";
  #isOver = false;

  constructor(sim: Simulation, dice: Dice) {
    this.#sim = sim;
    this.#dice = dice;
    this.#client = sim.addMachine({ name: "client" });
  }

  start(): Promise<void> {
    return this.#client.start();
  }

  async settle(): Promise<void> {
    invariant(this.#client.process !== undefined, "the client runs");
    const { node } = this.#client.process;
    await Promise.all([
      this.#use(node),
      this.#rollOut().finally(() => {
        this.#isOver = true;
      }),
    ]);
    const marks = await node.open(Marks);
    for (const [key, exists] of this.#expected)
      if ((await marks.has(key)) !== exists)
        this.#sim.violation(`the key ${key} ${exists ? "was lost" : "has come back"}`);
  }

  /** Violations are reported when they happen. */
  check(): string[] {
    return [];
  }

  async #rollOut(): Promise<void> {
    const sim = this.#sim;
    const dice = this.#dice;
    const last = dice.pick(sim.dataNodes);
    const others = sim.dataNodes.filter((one) => one !== last);
    for (let round = 0; round < 4; round++) {
      const machine = dice.pick(others);
      await this.#install(machine, machine.registry ? undefined : nextRelease);
    }
    for (const machine of others) await this.#install(machine, nextRelease);
    // In memory, a data node that stops is no member any more, and so holds nothing back.
    if (sim.conditions.isDurable) await this.#install(last, undefined);
    this.#phase = "upgraded";
    last.registry = nextRelease;
    await last.restart(dice.pick(endings), 100);
    if (sim.conditions.isDurable) {
      await sim.sleep(dice.between(0, 300));
      await this.#install(dice.pick(sim.dataNodes), nextRelease);
    }
    await sim.expect("the new rules apply", () => this.#phase === "switched");
    await sim.untilSettled();
    for (const machine of sim.dataNodes) await this.#install(machine, nextRelease);
    if (sim.conditions.isDurable) await this.#rollBackTooLate(dice.pick(sim.dataNodes));
    await sim.expect("all data nodes show the level", () =>
      sim.dataNodes.every(({ status }) => status?.machineVersion === nextLevel),
    );
  }

  async #install(machine: Machine, release: Machine["registry"]): Promise<void> {
    machine.registry = release;
    await machine.restart(this.#dice.pick(endings), this.#dice.between(0, 4_000));
    await this.#sim.untilSettled();
    await this.#sim.sleep(500);
  }

  async #rollBackTooLate(machine: Machine): Promise<void> {
    machine.registry = undefined;
    const refusal = await machine
      .restart(this.#dice.pick(endings), 100)
      .catch((error: unknown) => error);
    if (!isMosaikError(refusal, "INCOMPATIBLE"))
      this.#sim.violation(`a rollback after the switch has ended with ${refusal}`);
    machine.registry = nextRelease;
    await machine.start();
    await this.#sim.untilSettled();
  }

  async #use(node: Node): Promise<void> {
    const marks = await node.open(Marks);
    const { client } = node.data;
    const ofNewKind = { name: "level-new", kind: newKind.name, codec: "", space: "default" };
    for (let round = 0; !this.#isOver; round++) {
      const key = String(round);
      try {
        await marks.set(key, round);
        const deleting = node.transaction(async (tx) => {
          await tx.open(Marks).delete(key);
          tx.open(Deferring).defer(call(Marks, newWrite, null));
        });
        const isDeleted = await isSupported(deleting);
        this.#expected.set(key, !isDeleted);
        this.#saw("write", isDeleted);
        this.#saw("read", await isSupported(client.run(call(Marks, newRead, null))));
        this.#saw("kind", await isSupported(client.run(call(ofNewKind, deleteEntry, key))));
        this.#saw("rule", await client.run(call(Marks, deleteEntry, "missing")));
      } catch (error) {
        if (!isMosaikError(error) || !outages.includes(error.code)) throw error;
      }
      await this.#sim.sleep(250);
    }
  }

  #saw(what: string, isNew: boolean): void {
    this.#sim.count(isNew ? "new" : "old");
    if (isNew && this.#phase === "mixed")
      this.#sim.violation(`the new ${what} has worked before all data nodes knew it`);
    else if (isNew) this.#phase = "switched";
    else if (this.#phase === "switched")
      this.#sim.violation(`the new ${what} has not worked after the switch`);
  }
}

function isSupported(request: Promise<unknown>): Promise<boolean> {
  return request.then(
    () => true,
    (error: unknown) => {
      if (isMosaikError(error, "UNSUPPORTED")) return false;
      throw error;
    },
  );
}
