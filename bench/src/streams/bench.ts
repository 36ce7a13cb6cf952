import type { BenchOptions } from "../options.ts";
import { killChildren } from "../processes/child.ts";
import { endWithSignals } from "../processes/signals.ts";
import { type OnOutcome, runCases } from "../run-cases.ts";
import { selectNamed, selectSides } from "../select.ts";
import { type Broker, findBroker } from "./broker.ts";
import { type BenchCase, benchCases } from "./cases.ts";
import { Crew } from "./crew.ts";
import { figuresOf } from "./figures.ts";
import { measure, plans } from "./measure.ts";
import { orderedCases } from "./ordered/bench.ts";
import { sharedCases } from "./shared/bench.ts";
import { type SideName, sideNames } from "./side.ts";

const groupCases = [...orderedCases, ...sharedCases];

/** The cases of one hop, of three stages, and of many producers. */
export const streamCases: readonly { readonly name: string }[] = [...benchCases, ...groupCases];

/**
 * Measures the chosen cases. Returns `false` if one of them failed, and prints the reason to stderr.
 *
 * @throws `RangeError` if there is no such case or side.
 */
export async function benchStreams(options: BenchOptions, onOutcome: OnOutcome): Promise<boolean> {
  const chosen = selectNamed(streamCases, options.cases);
  const hops = benchCases.filter((one) => chosen.includes(one));
  const hopsPassed = hops.length === 0 || (await benchHops(hops, options, onOutcome));
  const others = groupCases.filter((one) => chosen.includes(one));
  if (others.length === 0) return hopsPassed;
  const othersPassed = await runCases(others, { ...options, cases: [] }, onOutcome);
  return hopsPassed && othersPassed;
}

async function benchHops(
  cases: readonly BenchCase[],
  options: BenchOptions,
  onOutcome: OnOutcome,
): Promise<boolean> {
  const chosen = selectSides(sideNames, options.sides);
  const broker = chosen.includes("nats") ? await findBroker(options.met) : undefined;
  const sides = chosen.filter((side) => side !== "nats" || broker !== undefined);
  endWithSignals();
  try {
    return await measureAll(cases, { ...options, sides, broker }, onOutcome);
  } finally {
    killChildren();
    await broker?.close();
  }
}

interface Setup extends Pick<BenchOptions, "quick" | "profile"> {
  readonly sides: readonly SideName[];
  readonly broker: Broker | undefined;
}

async function measureAll(
  cases: readonly BenchCase[],
  setup: Setup,
  onOutcome: OnOutcome,
): Promise<boolean> {
  let allWell = true;
  let crews: readonly Crew[] = [];
  let before: BenchCase | undefined;
  for (const bench of cases) {
    try {
      if (before?.consumers !== bench.consumers || isRaw(before) !== isRaw(bench)) {
        await stop(crews);
        crews = await start(bench, setup);
      }
      before = bench;
      const plan = setup.quick ? plans.quick : plans.full;
      onOutcome({ case: bench.name, figures: figuresOf(await measure(bench, crews, plan)) });
    } catch (error) {
      console.error(`${bench.name} failed:`, error);
      allWell = false;
      killChildren(); // the next case begins with processes of its own
      before = undefined;
    }
  }
  await stop(crews);
  return allWell;
}

/** Only raw items are compared with the bare transports, because the time of typed items goes into JSON and the schema. */
function isRaw({ codec }: BenchCase): boolean {
  return codec === "raw";
}

/** Starts the processes, one side after the other, because loading their code takes much processor time. */
async function start(
  bench: BenchCase,
  { sides, broker, profile }: Setup,
): Promise<readonly Crew[]> {
  const init = {
    consumers: bench.consumers,
    broker: broker?.address ?? "",
    ...(profile === undefined ? {} : { profile }),
  };
  const crews: Crew[] = [];
  for (const side of sides) {
    if (!isRaw(bench) && (side === "tls" || side === "libp2p")) continue;
    const crew = new Crew(side, init);
    crews.push(crew);
    await crew.loaded();
  }
  return crews;
}

async function stop(crews: readonly Crew[]): Promise<void> {
  await Promise.all(crews.map((crew) => crew.stop()));
}
