import { defineStream } from "@mosaik/streams";
import { wrapLine } from "../../src/output/wrap.ts";
import { overviewLines } from "../../src/terminal/overview.ts";
import { Plant } from "./plant.ts";

/** Faults with the same complaint: orders are not processed, or not all of them. */
const faults: Readonly<Record<string, (plant: Plant) => unknown>> = {
  "the leader is cut off": (plant) => plant.isolate(plant.voter("leader")),
  "the leader is frozen": (plant) => plant.freeze(plant.voter("leader")),
  "two of three voters are dead": (plant) => {
    plant.crash("aggregator-1");
    plant.crash("aggregator-3");
  },
  "the disk of a voter is full": (plant) => {
    plant.get(plant.voter("follower")).diskIs = "full";
  },
  "all sensors are frozen": (plant) => {
    plant.freeze("sensor-1");
    plant.freeze("sensor-2");
  },
  "the archive is dead": (plant) => plant.crash("archive"),
  "the archive is too slow": (plant) => {
    plant.archiveMs = 4_000;
    plant.readingMs = 100;
  },
  "the archive has another definition of the stream": (plant) => {
    plant.crash("archive");
    return plant.boot("archive", { stream: defineStream<number>("telemetry", { version: 2 }) });
  },
};

/** A fault that a seed picked, the first screen that an operator saw, and the result of following it. */
export interface Trial {
  readonly fault: string;
  readonly screen: string;
  readonly done: readonly string[];
  /** Orders per second, archived and recorded: before the fault, with it, and in the end. */
  readonly rates: readonly (readonly [archived: number, recorded: number])[];
}

/** Plays a hidden fault. The operator sees only the first screen, and does what it says. */
export async function playTrial(seed: number): Promise<Trial> {
  const plant = new Plant({ seed });
  const names = Object.keys(faults);
  const fault = names[Math.floor(plant.world.random("trial").next() * names.length)] ?? "";
  const rates: (readonly [number, number])[] = [];
  const measure = async (): Promise<void> => {
    const seconds = 10;
    const { archived, recorded } = plant;
    await plant.sleep(seconds * 1_000);
    rates.push([(plant.archived - archived) / seconds, (plant.recorded - recorded) / seconds]);
  };
  let screen = "";
  let done: readonly string[] = [];
  await plant.run(async () => {
    await plant.begin();
    await measure();
    await faults[fault]?.(plant);
    await plant.sleep(15_000); // until a customer complains
    await measure();
    screen = firstScreen(plant);
    done = await obey(screen, plant);
    await plant.sleep(15_000);
    await measure();
  });
  return { fault, screen, done, rates };
}

/** The first screen of `mosaik top` in a terminal of 80 columns and 24 rows. */
function firstScreen(plant: Plant): string {
  const health = plant.looks.at(-1)?.health;
  if (health === undefined) throw new Error("the reader has not looked yet");
  const lines = overviewLines(health, plant.world.clock().now(), { columns: 80, names: [] })
    .flatMap((line) => wrapLine(line, 80))
    .slice(0, 22);
  return lines.map((line) => line.map(({ text }) => text).join("")).join("\n");
}

/** The deeds of an operator who reads the remedies on a screen and knows nothing else. */
const deeds: readonly (readonly [RegExp, (plant: Plant, named: string) => unknown])[] = [
  [/→ start (.+?) again/, restart],
  [/missing: (.+?) → start \d of them again/, restart],
  [/check (?:its|the|their) (?:connection|machine)/, (plant) => plant.memory.heal()],
  [/(\S+) halted in .+ → free up space on its disk/, free],
  [/otherwise share the work/, quicken],
  [/(\S+) cannot read \S+ from .+ → define the stream with the same/, restart],
];

async function obey(screen: string, plant: Plant): Promise<string[]> {
  const [problems = ""] = screen.split("\nROLE");
  const text = problems.replaceAll(/\s+/g, " ");
  const done: string[] = [];
  for (const [remedy, act] of deeds) {
    const found = remedy.exec(text);
    if (found === null) continue;
    done.push(found[0]);
    await act(plant, found[1] ?? "");
  }
  return done;
}

async function restart(plant: Plant, named: string): Promise<void> {
  for (const name of named.split(/, | and /).filter((one) => plant.machines.has(one))) {
    plant.crash(name);
    await plant.boot(name);
  }
}

function free(plant: Plant, name: string): void {
  plant.get(name).diskIs = "fine";
}

/** A faster consumer. */
function quicken(plant: Plant): void {
  plant.archiveMs = 0;
}
