import { compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import { callTimeoutMs } from "../processes/calls.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { median, medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Load, Payload, Place, Share, SideName } from "./calls.ts";
import { type Server, serverCpuUs, startSides } from "./servers.ts";
import { measureBroadcasts } from "./socket-io/bench.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "rate-bytes", run: (options, seats) => measureRate("bytes", options, seats) },
  { name: "rate-objects", run: (options, seats) => measureRate("objects", options, seats) },
  { name: "socketio-rooms", run: (options, seats) => measureBroadcasts(3, options, seats) },
  { name: "socketio-users", run: (options, seats) => measureBroadcasts(1, options, seats) },
  { name: "memory", run: measureMemory },
  { name: "publish-cost", run: measurePublishCost },
];

const program = new URL("./worker.ts", import.meta.url);
const rateSubjects = 10_000;
const [fewSubjects, manySubjects] = [100, 100_000];
/** A message that has not come after this time is lost. */
const arrivalTimeoutMs = 20_000;

/** The processes of one side. */
interface Team {
  readonly publisher: Child<Calls>;
  readonly subscribers: readonly Child<Calls>[];
  readonly server: Server | undefined;
}

interface TeamInit extends Omit<Place, "address"> {
  /** Names the processes in errors and profiles. */
  readonly name: string;
  readonly subscribers: number;
  readonly server?: Server | undefined;
}

async function startTeam(seats: Seats, init: TeamInit): Promise<Team> {
  const { name, side, payload, server } = init;
  const start = (role: string) => seats.start<Calls>(program, `${name}-${role}`, ["--expose-gc"]);
  const publisher = start("publisher");
  const subscribers = Array.from({ length: init.subscribers }, (_, index) =>
    start(`subscriber-${index + 1}`),
  );
  const address = await publisher.call("open", { side, payload, address: server?.address });
  await Promise.all(subscribers.map((one) => one.call("open", { side, payload, address })));
  return { publisher, subscribers, server };
}

async function subscribe(team: Team, share: Pick<Share, "subjects" | "iterates">): Promise<void> {
  const subscribers = team.subscribers.length;
  await Promise.all(
    team.subscribers.map((one, index) => one.call("subscribe", { ...share, subscribers, index })),
  );
}

/** Publishes for a while, and waits until the subscribers have checked every message. */
async function run({ publisher, subscribers, server }: Team, load: Load) {
  const usedUs = async () => {
    const own = await Promise.all(subscribers.map((one) => one.call("cpuUs", null)));
    return {
      publisher: await publisher.call("cpuUs", null),
      subscribers: own.reduce((sum, one) => sum + one, 0),
      server: await serverCpuUs(server),
    };
  };
  await Promise.all(subscribers.map((one) => one.call("expect", load)));
  const before = await usedUs();
  const { messages, startUs } = await publisher.call("load", load);
  const endsUs = await Promise.all(
    subscribers.map((one) => one.call("arrived", { messages }, arrivalTimeoutMs)),
  );
  const after = await usedUs();
  const cpuNs = (of: keyof typeof after): number => ((after[of] - before[of]) * 1e3) / messages;
  return {
    messagesPerSecond: (messages * 1e6) / (Math.max(...endsUs) - startUs),
    publisherCpuNs: cpuNs("publisher"),
    subscriberCpuNs: cpuNs("subscribers"),
    serverCpuNs: cpuNs("server"),
  };
}

/** Messages from one publisher to two subscribers, each with half of the subjects; the sides take turns. */
async function measureRate(
  payload: Payload,
  options: BenchOptions,
  seats: Seats,
): Promise<Figures> {
  await using sides = await startSides<SideName>(["ours", "nats", "redis"], options, seats);
  const teams = await Promise.all(
    sides.names.map(async (side) => {
      const init = { name: side, side, payload, subscribers: 2, server: sides.servers.get(side) };
      const team = await startTeam(seats, init);
      await subscribe(team, { subjects: rateSubjects });
      return team;
    }),
  );
  const [rounds, ms] = options.quick ? [3, 400] : [7, 2_000];
  const warmUp = { ms: callTimeoutMs, countMax: 200_000, subjects: rateSubjects };
  await inTurns(teams, 1, (team) => run(team, warmUp));
  const found = await inTurns(teams, rounds, (team) => run(team, { ms, subjects: rateSubjects }));
  return compareSides(sides.names, found);
}

const pair = { side: "ours", payload: "bytes", subscribers: 1 } as const;

/** What 100,000 subscriptions add to the memory of their node, and of a node that publishes to them. */
async function measureMemory(_options: BenchOptions, seats: Seats): Promise<Figures> {
  const figures: Record<string, number> = {};
  for (const name of ["handlers", "iterators"]) {
    const team = await startTeam(seats, { ...pair, name });
    const [subscriber = team.publisher] = team.subscribers;
    const measure = () =>
      Promise.all([subscriber.call("memory", null), team.publisher.call("memory", null)]);
    const [subscriberBefore, publisherBefore] = await measure();
    await subscribe(team, { subjects: manySubjects, iterates: name === "iterators" });
    // Iterators do not keep the order between subjects, which the subscriber checks, so they get only one subject.
    await run(team, { ms: 200, subjects: name === "iterators" ? 1 : manySubjects });
    const [subscriberAfter, publisherAfter] = await measure();
    const megabytes = (bytes: number): number => Math.round(bytes / 1e5) / 10;
    figures[`${name}MB`] = megabytes(subscriberAfter.used - subscriberBefore.used);
    figures[`${name}ResidentMB`] = megabytes(subscriberAfter.resident - subscriberBefore.resident);
    figures["publisherMB"] ??= megabytes(publisherAfter.used - publisherBefore.used);
    await seats.stop();
  }
  return figures;
}

/** The processor time for a message with 100 subscriptions and with 100,000. */
async function measurePublishCost(options: BenchOptions, seats: Seats): Promise<Figures> {
  const start = async (name: string, subjects: number): Promise<Team> => {
    const team = await startTeam(seats, { ...pair, name });
    await subscribe(team, { subjects });
    return team;
  };
  const [few, many] = await Promise.all([start("few", fewSubjects), start("many", manySubjects)]);
  const loads = [
    { name: "few", team: few, subjects: fewSubjects },
    { name: "many", team: many, subjects: fewSubjects },
    { name: "spread", team: many, subjects: manySubjects },
  ];
  const [rounds, ms] = options.quick ? [3, 300] : [7, 1_000];
  await inTurns(loads, 1, ({ team, subjects }) => run(team, { ms: 2 * ms, subjects })); // a warm-up
  const found = await inTurns(loads, rounds, ({ team, subjects }) => run(team, { ms, subjects }));
  const figures: Record<string, number> = {};
  for (const [index, { name }] of loads.entries()) {
    const runs = found[index] ?? [];
    figures[`${name}PublisherCpuNs`] = Math.round(median(runs.map((one) => one.publisherCpuNs)));
    figures[`${name}SubscriberCpuNs`] = Math.round(median(runs.map((one) => one.subscriberCpuNs)));
  }
  const [withFew = [], withMany = []] = found.map((runs) => runs.map((one) => one.publisherCpuNs));
  return { ...figures, cpuRatio: Math.round(medianRatio(withMany, withFew) * 100) / 100 };
}
