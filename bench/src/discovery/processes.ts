import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { BenchOptions } from "../options.ts";
import type { Child } from "../processes/child.ts";
import { nowUs } from "../processes/clock.ts";
import type { Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { median } from "../statistics.ts";
import type { Members } from "./members.ts";
import type { Calls } from "./process-calls.ts";
import { buildSerf, SerfMembers } from "./serf.ts";

const program = new URL("./process-worker.ts", import.meta.url);
/** Processes that load their code at the same time: more would take longer than a call may. */
const loadsMax = 4;
/** Time in which nodes that have just met compare their catalogs and settle, ms. */
const settlingMs = 5_000;
/** Time of the kernel's counters of processor time, microseconds. */
const tickUs = 10_000;

/** So many real processes with a node each, with full catalogs and with partial ones, and as many of `serf`. */
export async function measureProcesses(
  count: number,
  { quick, sides, met }: BenchOptions,
  seats: Seats,
): Promise<Figures> {
  const wanted = selectSides(["ours", "partial", "serf"], sides);
  const figures: Record<string, number> = {};
  for (const side of wanted) {
    const members =
      side === "serf"
        ? await serfMembers(count, met)
        : new OurMembers(count, seats, side === "ours" ? "full" : "partial");
    if (members === undefined) continue;
    try {
      await members.load();
      const loaded = usageOf(members.processIds);
      figures[`${side}FoundMs`] = await members.start();
      const found = usageOf(members.processIds);
      figures[`${side}FoundCpuMs`] = Math.round((found.cpuUs - loaded.cpuUs) / count / 1_000);
      await sleep(settlingMs);
      const before = usageOf(members.processIds);
      const [seconds, startedUs] = [quick ? 3 : 30, nowUs()];
      await sleep(seconds * 1_000);
      const after = usageOf(members.processIds);
      const cpuShare = (after.cpuUs - before.cpuUs) / count / (nowUs() - startedUs);
      figures[`${side}IdleCpuUs`] = Math.round(cpuShare * 1e6);
      figures[`${side}Megabytes`] = after.megabytes;
      figures[`${side}ChangedMs`] = await members.change();
      figures[`${side}KilledMs`] = await members.kill();
    } finally {
      await members.close();
    }
  }
  return figures;
}

async function serfMembers(count: number, met: BenchOptions["met"]): Promise<Members | undefined> {
  const serf = buildSerf(met);
  if (serf === undefined) console.error("serf left out: no Go on the PATH that could build it");
  return serf === undefined ? undefined : SerfMembers.create(serf, count);
}

/** Nodes whose only service is discovery. Their code is loaded before they start. */
class OurMembers implements Members {
  readonly processIds: number[] = [];
  readonly #count: number;
  readonly #seats: Seats;
  /** The catalog of all but the first. A partial one asks for all peers here. */
  readonly #catalog: "full" | "partial";
  readonly #all: Child<Calls>[] = [];

  constructor(count: number, seats: Seats, catalog: "full" | "partial") {
    this.#catalog = catalog;
    this.#count = count;
    this.#seats = seats;
  }

  async load(): Promise<void> {
    while (this.#all.length < this.#count) {
      const first = this.#all.length;
      const some = Array.from({ length: Math.min(loadsMax, this.#count - first) }, (_, at) =>
        this.#seats.start<Calls>(program, `node-${first + at}`),
      );
      this.#all.push(...some);
      const ready = some.map((child) => child.call("ready", null));
      this.processIds.push(...(await Promise.all(ready)));
    }
  }

  async start(): Promise<number> {
    const [first, ...others] = this.#all as [Child<Calls>, ...Child<Calls>[]]; // there are some
    const address = await first.call("open", { seeds: [], catalog: "full" });
    const startedUs = nowUs();
    await Promise.all(
      others.map((child) => child.call("open", { seeds: [address], catalog: this.#catalog })),
    );
    return since(startedUs, this.#all, (child) => child.call("knows", others.length));
  }

  change(): Promise<number> {
    const [first, ...others] = this.#all;
    const startedUs = nowUs();
    void first?.call("tag", "changed");
    return since(startedUs, others, (child) => child.call("sees", "changed"));
  }

  async kill(): Promise<number> {
    const left = this.#all.slice(0, -1);
    const startedUs = nowUs();
    await this.#all.at(-1)?.kill();
    return since(startedUs, left, (child) => child.call("knows", left.length - 1));
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((child) => child.stop()));
  }
}

/** Milliseconds until the last of some has answered, which says when that was. */
async function since<One>(
  startedUs: number,
  all: readonly One[],
  ask: (one: One) => Promise<number>,
): Promise<number> {
  return Math.round((Math.max(...(await Promise.all(all.map(ask)))) - startedUs) / 1_000);
}

/** Processor time of processes so far, and the median of their memory, in which shared pages count in parts. */
function usageOf(processIds: readonly number[]): {
  readonly cpuUs: number;
  readonly megabytes: number;
} {
  const isLinux = existsSync("/proc/self/smaps_rollup");
  if (!isLinux) return { cpuUs: Number.NaN, megabytes: Number.NaN };
  let ticks = 0;
  const kilobytes = processIds.map((id) => {
    const afterName = readFileSync(`/proc/${id}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
    ticks += Number(afterName[11]) + Number(afterName[12]); // user and system
    const share = /^Pss: +(\d+)/m.exec(readFileSync(`/proc/${id}/smaps_rollup`, "utf8"));
    return Number(share?.[1]);
  });
  return { cpuUs: ticks * tickUs, megabytes: Math.round(median(kilobytes) / 102.4) / 10 };
}
