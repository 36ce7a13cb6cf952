import { compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import { callTimeoutMs } from "../processes/calls.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { medianRatio } from "../statistics.ts";
import { startBroker } from "../streams/broker.ts";
import { inTurns } from "../turns.ts";
import { usualWarmUpCount } from "../warm-up.ts";
import type { Calls, Load, SideName } from "./calls.ts";
import { type UploadCalls, type UploadSideName, uploadBytes } from "./uploads.ts";

/** The cases, in the order in which they run. The number is that of the calls that are pending at any time. */
export const benchCases: readonly BenchCase[] = [
  ...[1, 64, 1_024].map((pending) => caseOf("pending", pending, run)),
  caseOf("bytes", 16, runUploads),
  { name: "traced", run: runTraced },
];

function caseOf(kind: string, pending: number, measure: typeof run): BenchCase {
  return { name: `${kind}-${pending}`, run: (options, seats) => measure(options, seats, pending) };
}

const program = new URL("./worker.ts", import.meta.url);
const sideNames: readonly SideName[] = ["ours", "nats", "moleculer", "grpc", "floor"];
const uploadProgram = new URL("./upload-worker.ts", import.meta.url);
const uploadSideNames: readonly UploadSideName[] = ["ours", "http"];
const tracedSideNames: readonly SideName[] = ["ours", "traced", "metered"];
const handlers = ["handler-1", "handler-2"];

/** One caller and two handlers on loopback, each a process; the sides take turns. */
async function run(options: BenchOptions, seats: Seats, pending: number): Promise<Figures> {
  const wanted = chosenSides(sideNames, options).filter(
    (side) => side !== "floor" || pending === 1,
  );
  const broker = wanted.includes("nats") ? await startBroker() : undefined;
  try {
    const sides = wanted.filter((side) => side !== "nats" || broker !== undefined);
    if (broker !== undefined) options.met(broker.version);
    if (sides.length < wanted.length) console.error("nats left out: no nats-server on the PATH");
    const caller = seats.start<Calls>(program, "caller");
    const seatsOfHandlers = handlers.map((name) => seats.start<Calls>(program, name));
    for (const side of sides) {
      const addresses = await Promise.all(
        seatsOfHandlers.map((seat, index) => {
          const name = handlers[index] ?? "";
          return seat.call("serve", { side, name, server: broker?.address ?? "" });
        }),
      );
      await caller.call("connect", { side, addresses });
    }
    const [rounds, ms] = options.quick ? [5, 500] : [7, 2_000];
    const load = (side: SideName) => caller.call("load", { side, pending, ms });
    const warmUpCount = pending === 1 ? usualWarmUpCount : 30_000;
    const warmUp = { pending, ms: callTimeoutMs, countMax: warmUpCount };
    for (const side of sides) await caller.call("load", { side, ...warmUp });
    const found = await inTurns(sides, rounds, load);
    return { ...compareSides(sides, found), warmUpCount };
  } finally {
    await broker?.close();
  }
}

/** The calls of `pending-64` with and without OpenTelemetry. Each side has its own processes, as the SDK is global. */
async function runTraced(options: BenchOptions, seats: Seats): Promise<Figures> {
  const loads = new Map<SideName, (ms: number) => Promise<Load>>();
  for (const side of tracedSideNames) {
    const caller = seats.start<Calls>(program, `${side}-caller`);
    const addresses = await Promise.all(
      handlers.map((name) =>
        seats.start<Calls>(program, `${side}-${name}`).call("serve", { side, name, server: "" }),
      ),
    );
    await caller.call("connect", { side, addresses });
    const load = (ms: number) => caller.call("load", { side, pending: 64, ms });
    await load(2_000); // a warm-up
    loads.set(side, load);
  }
  const [rounds, ms] = options.quick ? [9, 500] : [15, 1_000];
  const found = await inTurns([...loads.values()], rounds, (load) => load(ms));
  const [plain = [], traced = [], metered = []] = found.map((runs) =>
    runs.map((run) => run.callsPerSecond),
  );
  const shareOf = (rates: number[]) => Math.round(medianRatio(rates, plain) * 1_000) / 1_000;
  const { tracedRatio: _, meteredRatio: __, ...medians } = compareSides(tracedSideNames, found);
  return { ...medians, tracedShare: shareOf(traced), meteredShare: shareOf(metered) };
}

/** The same processes, with 64 KiB of bytes in each call. */
async function runUploads(options: BenchOptions, seats: Seats, pending: number): Promise<Figures> {
  const sides = chosenSides(uploadSideNames, options);
  const caller = seats.start<UploadCalls>(uploadProgram, "caller");
  const seatsOfHandlers = handlers.map((name) => seats.start<UploadCalls>(uploadProgram, name));
  for (const side of sides) {
    const addresses = await Promise.all(
      seatsOfHandlers.map((seat) => seat.call("serve", { side })),
    );
    await caller.call("connect", { side, addresses });
    await caller.call("load", { side, pending, ms: 2_000 }); // a warm-up
  }
  const [rounds, ms] = options.quick ? [3, 500] : [7, 2_000];
  const cpuOfHandlers = async (): Promise<number> => {
    const each = await Promise.all(seatsOfHandlers.map((seat) => seat.call("cpu", null)));
    return each.reduce((sum, us) => sum + us);
  };
  const found = await inTurns(sides, rounds, async (side) => {
    const beforeUs = await cpuOfHandlers();
    const { calls, ...load } = await caller.call("load", { side, pending, ms });
    return { ...load, handlerCpuUs: ((await cpuOfHandlers()) - beforeUs) / calls };
  });
  const figures = { ...compareSides<keyof Load>(sides, found) };
  for (const side of sides) {
    const wireBytes = figures[`${side}WireBytes`];
    if (wireBytes === undefined) continue;
    figures[`${side}OverheadPercent`] = Math.round((wireBytes / uploadBytes - 1) * 10_000) / 100;
  }
  return figures;
}

/** The sides of a case that were asked for. A side that only other cases have is not an error. */
function chosenSides<Side extends string>(own: readonly Side[], options: BenchOptions): Side[] {
  const chosen = selectSides<string>([...sideNames, ...uploadSideNames], options.sides);
  return own.filter((side) => chosen.includes(side));
}
