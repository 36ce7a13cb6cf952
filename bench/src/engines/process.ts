// One engine under the load of a data node, in a process of its own so that its memory can be told apart.
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { seededRandom } from "@mosaik/primitives";
import { serveCalls } from "../processes/serve.ts";
import type { Figures } from "../run-cases.ts";
import { sides } from "./sides.ts";

/** The size of a case. */
export interface Load {
  readonly entries: number;
  readonly valueBytes: number;
  /** How many random entries are overwritten, and how many are read. */
  readonly samples: number;
}

export interface EngineCalls {
  measure: { ask: Load & { side: keyof typeof sides; folder: string }; answer: Figures };
}

/** A group takes a checkpoint after this many bytes. */
const checkpointBytes = 8 * 1_024 * 1_024;

async function measure(ask: EngineCalls["measure"]["ask"]): Promise<Figures> {
  const { side, folder, entries, valueBytes, samples } = ask;
  const before = privateMegabytes();
  const engine = await sides[side](folder);
  const random = seededRandom(1);
  const keyOf = (number: number) => `\0\0\0\0\0\0\x01\x02user:${String(number).padStart(8, "0")}\0`;
  const anyKey = () => keyOf(Math.floor(random.next() * entries));
  const value = random.bytes(valueBytes);
  // The key space reads every entry before it changes it.
  const write = (key: string): void => {
    engine.get(key);
    value[0] = (value[0] ?? 0) + 1;
    engine.set(key, value.slice());
  };
  let peak = 0;
  /** The processor time of all threads for one step, in microseconds. */
  const timed = async (count: number, step: (number: number) => void): Promise<number> => {
    const start = process.cpuUsage();
    for (let number = 0; number < count; number++) {
      step(number);
      if (number % 1_000 === 0) await setImmediate();
      if (engine.unsavedBytes < checkpointBytes) continue;
      await engine.checkpoint();
      peak = Math.max(peak, privateMegabytes());
    }
    await engine.checkpoint();
    const { user, system } = process.cpuUsage(start);
    return Math.round((10 * (user + system)) / count) / 10;
  };
  const appendUs = await timed(entries, (number) => write(keyOf(number)));
  const overwriteUs = await timed(samples, () => write(anyKey()));
  const readUs = await timed(samples, () => engine.get(anyKey()));
  const diskMB = folderMegabytes(folder);
  const memoryMB = Math.round(peak - before);
  await timed(entries, (number) => engine.delete(keyOf(number)));
  await engine.close();
  return {
    appendUs,
    overwriteUs,
    readUs,
    memoryMB,
    diskMB,
    emptiedDiskMB: folderMegabytes(folder),
  };
}

/** The memory of this process without mapped files, which only Linux tells. */
function privateMegabytes(): number {
  if (process.platform !== "linux") return process.memoryUsage.rss() / 1e6;
  return Number(/RssAnon:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1]) / 1e3;
}

function folderMegabytes(folder: string): number {
  const sizes = readdirSync(folder).map((name) => statSync(join(folder, name)).size);
  return Math.round(sizes.reduce((sum, size) => sum + size, 0) / 1e6);
}

serveCalls<EngineCalls>(async () => ({ measure }), ["measure"]);
