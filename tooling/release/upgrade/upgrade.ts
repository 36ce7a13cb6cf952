import { setTimeout as sleep } from "node:timers/promises";
import { Mover } from "../../../packages/mosaik/test/soak/mover.ts";
import type { Release } from "../../../packages/mosaik/test/soak/release.ts";
import { runSoak } from "../../../packages/mosaik/test/soak/run.ts";
import { storm } from "../../../packages/mosaik/test/soak/storm.ts";
import type { Scene, SoakStory } from "../../../packages/mosaik/test/soak/story.ts";
import { LevelCheck } from "./levels.ts";
import { PauseMeter, type Pauses } from "./pauses.ts";

/**
 * The longest time without a write during a clean restart, in milliseconds. The test's own load causes pauses as long as
 * an election, so it cannot see a missed handover. Tests in virtual time check the handover exactly.
 */
const writePauseMsMax = 3_000;

/** A process is ended, and starts again with the later release or the earlier one. */
interface Restart {
  readonly of: "dataNodes" | "clients";
  readonly index: number;
  readonly how: "close" | "kill";
  readonly release: "from" | "to";
}

/** As far as most data nodes have the later release, and one step back. */
export const shortPlan: readonly Restart[] = [
  { of: "dataNodes", index: 0, how: "close", release: "to" },
  { of: "clients", index: 0, how: "close", release: "to" },
  { of: "dataNodes", index: 1, how: "close", release: "to" },
  // For a while only the later release runs. It must not switch, and must write nothing that the earlier one misreads.
  { of: "dataNodes", index: 2, how: "kill", release: "from" },
  { of: "dataNodes", index: 1, how: "close", release: "from" },
];

/** The whole upgrade. Some clients keep the earlier release to the end. */
export const wholePlan: readonly Restart[] = [
  ...shortPlan,
  { of: "dataNodes", index: 1, how: "close", release: "to" },
  // The earlier release replays a log that the later one has applied.
  { of: "dataNodes", index: 0, how: "kill", release: "from" },
  { of: "dataNodes", index: 0, how: "close", release: "to" },
  { of: "dataNodes", index: 2, how: "close", release: "to" },
  { of: "clients", index: 1, how: "close", release: "to" },
  { of: "clients", index: 3, how: "close", release: "to" },
];

interface UpgradeOptions {
  readonly from: Release;
  readonly to: Release;
  readonly plan: readonly Restart[];
  /** The time under load before the first step and after each, in milliseconds. */
  readonly loadMs: number;
}

/** The result of one restart under load. */
interface Step extends Pauses {
  readonly step: string;
  readonly how: Restart["how"];
  /** From the stop of the process until the data nodes have settled and the clients write, in milliseconds. */
  readonly restartMs: number;
}

/** The result of an upgrade under load. */
interface UpgradeReport {
  readonly steps: readonly Step[];
  /** How often the workloads have done each thing. */
  readonly counts: Readonly<Record<string, number>>;
  /** The promises that were broken. No busy machine excuses them. */
  readonly violations: readonly string[];
  /** The pauses that were longer than a clean restart may cause. */
  readonly longPauses: readonly string[];
}

/** Restarts one process after the other, under the workloads and the checks of `pnpm soak all`. */
export async function upgrade(options: UpgradeOptions): Promise<UpgradeReport> {
  const { from, to, plan, loadMs } = options;
  const steps: Step[] = [];
  const story: SoakStory = {
    ...storm,
    dataNodes: 3,
    founders: () => 3,
    canLosePower: false,
    hasPulse: true,
    // Two processes have a pulse, so that one of them always runs.
    clients: storm.clients.map((clients, index) => (index < 2 ? [...clients, ["pulse"]] : clients)),
    faults: [],
    async play(scene) {
      const { cluster, node } = scene;
      const meter = new PauseMeter(cluster);
      cluster.models.push(meter);
      // Both spaces get a part of the load.
      const [set] = cluster.models.flatMap((model) => model.set ?? []);
      await cluster.setWriting(true);
      if (set !== undefined) await new Mover(cluster, node).move(set);
      await sleep(loadMs);
      const levels = new LevelCheck(cluster, to);
      for (const planned of plan) {
        steps.push(await restart(scene, meter, planned, options));
        await levels.expectLevel();
      }
      await scene.audit();
    },
  };
  const { violations, counts } = await runSoak(story, { release: from, seed: 1 });
  const longPauses = steps.flatMap(longPausesOf);
  return { steps, counts, violations, longPauses };
}

async function restart(
  scene: Scene,
  meter: PauseMeter,
  { of, index, how, release }: Restart,
  options: UpgradeOptions,
): Promise<Step> {
  const { cluster } = scene;
  const host = cluster[of][index];
  if (host === undefined) throw new RangeError(`the ${of} have no process ${index}`);
  let restartMs = 0;
  const pauses = await meter.during(async () => {
    const stoppedAt = cluster.now;
    await host.stop(how);
    // A start takes a whole processor, which on separate machines would not be missing in the handover.
    await meter.expectWrites();
    host.release = options[release];
    await host.start();
    await Promise.all([cluster.settle(), meter.expectWrites()]);
    restartMs = Math.round(cluster.now - stoppedAt);
    await sleep(options.loadMs);
  });
  const step = `${host.name} ${how === "kill" ? "crashes" : "closes"} and starts as ${host.release.name}`;
  scene.note(
    step,
    `ready after ${restartMs} ms, ${pauses.writesMs} ms without a write, ${pauses.itemsMs} ms without an item of a stream`,
  );
  return { step, how, restartMs, ...pauses };
}

function longPausesOf({ step, how, writesMs, itemsMs, restartMs }: Step): string[] {
  return [
    ...(itemsMs > restartMs
      ? [`${step}: a stream stopped for ${itemsMs} ms, longer than the restart`]
      : []),
    // A leader that crashes hands over to nobody, and an election may take several rounds.
    ...(how === "close" && writesMs > writePauseMsMax
      ? [`${step}: no write for ${writesMs} ms, at most ${writePauseMsMax} ms were expected`]
      : []),
  ];
}
