import type { PeerId } from "@mosaik/primitives";
import type { Machine, Process, Workload, WorkloadRun } from "@mosaik/simulator";
import { Ballast } from "./ballast.ts";
import { startBystander } from "./bystander.ts";
import { Imports } from "./imports.ts";
import { type Episode, hasTransfer, type Plan, planOf, type Transfer } from "./plan.ts";
import { plantedBugs } from "./planted-bugs.ts";
import { Readers } from "./readers.ts";
import { Recording } from "./recording.ts";
import { Scene } from "./scene.ts";

/** Two workers write, read and record megabytes at a time, and trouble meets them in the middle. */
export const bulk: Workload<Plan> = {
  name: "bulk",
  plan: planOf,
  conditions: ({ dataNodes, story }) => ({
    dataNodes,
    bytesPerSecond: story === "fall" ? 100 * megabit : 1_000 * megabit,
    stormMs: 0,
  }),
  plantedBugs,
  create: (sim, plan, dice) => new BulkRun(new Scene(sim, plan, dice)),
};

/** In bytes per second. */
const megabit = 125_000;
/** It leaves room for all that the seed reads and records, and for the beginnings of its imports. */
const quotaBytes = 28e6;

class BulkRun implements WorkloadRun {
  readonly #scene: Scene;
  readonly #workers: readonly [Machine, Machine];
  /** It is beside the data nodes, stores what the workers read, and reads what they have stored. */
  readonly #operator: Machine;
  readonly #imports: Imports;
  readonly #readers: Readers;
  readonly #recording: Recording | undefined;
  #underWay = 0;

  constructor(scene: Scene) {
    const { sim, plan } = scene;
    this.#scene = scene;
    const addWorker = (name: string): Machine => sim.addMachine({ name, keepsIdentity: true });
    this.#workers = [addWorker("worker 0"), addWorker("worker 1")];
    this.#operator = sim.addMachine({ name: "operator", isSpared: true });
    this.#imports = new Imports(scene);
    this.#readers = new Readers(scene);
    this.#recording = hasTransfer(plan, "record") ? new Recording(scene, this.#workers) : undefined;
    if (plan.story === "full") for (const machine of sim.dataNodes) machine.quotaBytes = quotaBytes;
    sim.degradeNetwork({
      latencyMs: (from, to) =>
        (this.#isWorker(from) || this.#isWorker(to) ? plan.roundTripMs : 1) / 2,
    });
  }

  async start(): Promise<void> {
    const machines = [...this.#workers, this.#operator];
    await Promise.all([...machines.map((machine) => machine.start()), this.#recording?.start()]);
  }

  async act(): Promise<void> {
    const scene = this.#scene;
    const { sim, plan, dice } = scene;
    const { node } = this.#operator.runningProcess;
    await this.#readers.fill(node);
    await Promise.all(this.#workers.map((one) => startBystander(scene, one.runningProcess)));
    const ballast = plan.story === "full" ? await Ballast.open(scene, node) : undefined;
    for (const episode of plan.episodes) {
      await sim.sleep(3_000); // the recorders find the feed and each other
      await ballast?.fill();
      await ballast?.release(dice.between(0.3 * plan.bytes, plan.bytes));
      await this.#play(episode);
      await sim.untilSettled();
      await ballast?.release(1.3 * plan.bytes);
      await this.#recording?.untilRecorded();
    }
  }

  async settle(): Promise<void> {
    await this.#scene.sim.untilCalm();
    const { node } = this.#operator.runningProcess;
    await this.#imports.audit(node);
    await this.#recording?.audit(node);
  }

  /** Each part reports its violations at once. */
  check(): Iterable<string> {
    return [];
  }

  async #play(episode: Episode): Promise<void> {
    const { sim } = this.#scene;
    const starts = await Promise.all(episode.transfers.map((one) => this.#prepare(one)));
    const run = async (start: () => Promise<void>): Promise<void> => {
      this.#underWay++;
      await start();
      this.#underWay--;
    };
    void Promise.all(starts.map(run));
    await this.#trouble(episode);
    await sim.expect("all transfers have ended", () => this.#underWay === 0);
  }

  /** Returns the function that makes a transfer, and resolves when the transfer or its process has ended. */
  async #prepare({ kind, worker, shape, abortAfterMs }: Transfer): Promise<() => Promise<void>> {
    const { sim } = this.#scene;
    const process = this.#workers[worker].runningProcess;
    const transfer = await this.#transferOf(process, kind, shape);
    return async () => {
      sim.trace(`${kind} of ${shape} items begins`);
      const controller = new AbortController();
      if (abortAfterMs !== undefined)
        process.clock.after(abortAfterMs, () => controller.abort(new Error("called off")));
      const running = transfer(controller.signal);
      await (kind === "record" ? running : Promise.race([running, process.ended]));
      sim.trace(`${kind} ends`);
    };
  }

  async #transferOf(
    process: Process,
    kind: Transfer["kind"],
    shape: Transfer["shape"],
  ): Promise<(signal: AbortSignal) => Promise<void>> {
    switch (kind) {
      case "addMany":
      case "appendMany":
      case "setMany":
      case "append":
        return this.#imports.prepare(process, kind, shape);
      case "scan":
      case "writing-scan":
      case "replica":
      case "replay":
        return (signal) => this.#readers.read(process, kind, signal);
      case "record":
        return async () => {
          await this.#recording?.send(shape);
          // In a full space, the recorders have to wait for the end of the episode.
          if (this.#scene.plan.story !== "full") await this.#recording?.untilRecorded();
        };
    }
  }

  async #trouble({ transfers, trouble, troubleAfterMs, troubleMs }: Episode): Promise<void> {
    const scene = this.#scene;
    const { sim, plan } = scene;
    if (trouble === undefined) return;
    await sim.sleep(troubleAfterMs);
    if (this.#underWay > 0)
      sim.count(plan.story === "fall" ? "fallsInMidTransfer" : "troublesInMidTransfer");
    scene.isTroubled = plan.story !== "fall";
    if (trouble === "collapse") return this.#collapse(troubleMs);
    if (trouble === "deploy") return this.#deploy();
    const victim = trouble.endsWith("-client")
      ? this.#workers[transfers[0]?.worker ?? 0]
      : undefined;
    await sim.inflict(trouble, { victim, ms: troubleMs });
  }

  async #collapse(ms: number): Promise<void> {
    const { sim } = this.#scene;
    const { bytesPerSecond = Number.POSITIVE_INFINITY } = sim.conditions;
    const isUplink = (worker: PeerId, other: PeerId): boolean =>
      this.#isWorker(worker) && sim.dataNodes.some(({ peer }) => peer === other);
    sim.trace(`the links of the workers fall to 1 Mbit/s for ${ms} ms`);
    using _collapse = sim.degradeNetwork({
      bytesPerSecond: (from, to) =>
        isUplink(from, to) || isUplink(to, from) ? megabit : bytesPerSecond,
    });
    await sim.sleep(ms);
  }

  /** Restarts one machine after the other, from the leader on. The fault of this name acts only in a storm. */
  async #deploy(): Promise<void> {
    const { sim } = this.#scene;
    for (const victim of new Set([sim.leaderOf("default"), ...this.#workers, ...sim.dataNodes])) {
      await sim.inflict("restart", { victim, ms: 300 });
      await sim.untilSettled();
    }
  }

  #isWorker(peer: PeerId): boolean {
    return this.#workers.some((worker) => worker.peer === peer);
  }
}
