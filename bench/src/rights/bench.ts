import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Work } from "./calls.ts";

const works: readonly Work[] = ["stream", "calls", "writes"];

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  ...works.map(
    (work): BenchCase => ({
      name: `rate-${work}`,
      run: (options, seats) => rates(work, options, seats),
    }),
  ),
  { name: "neighbour-holds", run: (options, seats) => latencies(false, options, seats) },
  { name: "neighbour-floods", run: (options, seats) => latencies(true, options, seats) },
];

const program = new URL("./worker.ts", import.meta.url);

/** Starts a server and a client of it. */
async function startPair(seats: Seats, withTickets: boolean) {
  const side = withTickets ? "tickets" : "open";
  const server = seats.start<Calls>(program, `server-${side}`);
  const client = seats.start<Calls>(program, `client-${side}`);
  const seed = await server.call("serve", { withTickets });
  await client.call("join", { withTickets, seed });
  return { server, client, seed };
}

/** The rate of one kind of work with tickets, beside that without. */
async function rates(work: Work, { quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const ms = quick ? 500 : 1_000;
  const pairs = await Promise.all([startPair(seats, false), startPair(seats, true)]);
  const turn = async ({ server, client }: (typeof pairs)[number]) => {
    const before = await server.call("cpuMs", null);
    const rate = await (work === "stream"
      ? server.call("produce", { ms })
      : client.call("request", { work, ms }));
    return { rate, cost: ((await server.call("cpuMs", null)) - before) / rate };
  };
  await inTurns(pairs, quick ? 2 : 4, turn); // a warm-up
  const [open = [], guarded = []] = await inTurns(pairs, quick ? 6 : 20, turn);
  const all = (runs: typeof open, figure: "rate" | "cost") => runs.map((run) => run[figure]);
  return {
    openPerSecond: Math.round(median(all(open, "rate"))),
    ticketsPerSecond: Math.round(median(all(guarded, "rate"))),
    ratio: hundredth(medianRatio(all(guarded, "rate"), all(open, "rate"))),
    cpuRatio: hundredth(medianRatio(all(guarded, "cost"), all(open, "cost"))),
  };
}

/** The p99 of a client alone, and beside a peer that uses all of its limits. */
async function latencies(floods: boolean, { quick }: BenchOptions, seats: Seats): Promise<Figures> {
  const ms = quick ? 1_000 : 3_000;
  const { client, seed } = await startPair(seats, true);
  const neighbour = seats.start<Calls>(program, "neighbour");
  await neighbour.call("join", { withTickets: true, seed });
  await client.call("probe", { ms }); // a warm-up
  const [alone = [], beside = []] = await inTurns(
    [false, true],
    quick ? 2 : 7,
    async (isOccupied) => {
      if (isOccupied) await neighbour.call("occupy", { floods });
      const p99 = await client.call("probe", { ms });
      if (isOccupied) await neighbour.call("release", null);
      return p99;
    },
  );
  return Object.fromEntries(
    works.flatMap((work) => {
      const [before = [], after = []] = [alone, beside].map((runs) => runs.map((p99) => p99[work]));
      return [
        [`${work}AloneP99us`, Math.round(median(before))],
        [`${work}Ratio`, hundredth(medianRatio(after, before))],
      ];
    }),
  );
}

function hundredth(value: number): number {
  return Math.round(value * 100) / 100;
}
