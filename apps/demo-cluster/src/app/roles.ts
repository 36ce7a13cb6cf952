// The application: what a process does, depending on its tag.
import { freemem, totalmem } from "node:os";
import { setInterval as every, setTimeout as sleep } from "node:timers/promises";
import { type GroupKey, lanTimings, type Node } from "mosaik";
import { History, Ledger, Readings, Reports, Summaries, Totals } from "./definitions.ts";
import { createTally, formatTally } from "./tally.ts";

/** What a role is given. */
interface Process {
  readonly node: Node;
  /** Its name, such as `sensor-2`. */
  readonly name: string;
  /** The key of the aggregators' group. */
  readonly key: GroupKey;
}

/** The tags of the founders of the ledger's group and of the store. Further aggregators join them. */
export const founders: readonly string[] = [1, 2, 3].map((number) => `name=aggregator-${number}`);

/** Does nothing. The others contact the seed first, but any running node would do. */
async function seed(): Promise<void> {}

/** Sends ten readings a second, and keeps each until an aggregator has handled it. */
async function sensor({ node, name }: Process): Promise<void> {
  const readings = node.streams.produce(Readings, {
    requiredGroups: ["aggregators"],
    recent: { items: 10_000 }, // for a recorder that starts late or is cut off
  });
  const source = `${name}/${process.pid}`;
  let number = 0;
  for await (const _ of every(100, undefined, { signal: node.closing })) {
    const megabytes = Math.round((totalmem() - freemem()) / 1e6);
    await readings.send({ sensor: source, number: ++number, megabytes }, { until: "queued" });
  }
}

/** Enters its share of the readings into the ledger. While it leads, it also sends summaries and orders reports. */
async function aggregator({ node, key }: Process): Promise<void> {
  const ledger = await node.groups.join(Ledger, { key, founders, timings: lanTimings });
  await ledger.when.online();
  node.streams.workBatches(Readings, "aggregators", async (readings) => {
    await ledger.execute("add", readings);
  });

  const summaries = node.streams.produce(Summaries);
  const summarising = ledger.lead(async ({ signal }) => {
    for await (const _ of every(250, undefined, { signal })) {
      summaries.trySend((await ledger.query("tally")).value);
    }
  });

  const reports = await node.open(Reports);
  const ordering = ledger.lead(async ({ signal }) => {
    while (!signal.aborted) {
      const since = new Date();
      await sleep(1_000, undefined, { signal });
      await reports.add({ since, until: new Date() }, { signal });
    }
  });
  await Promise.all([summarising, ordering]);
}

/** Records the stream of readings, so that others can replay it. */
async function recorder({ node }: Process): Promise<void> {
  node.streams.record(Readings, await node.open(History), { unknownFields: "keep" });
}

/** Folds all readings of the past into a view, which then follows the new readings. */
async function reader({ node }: Process): Promise<void> {
  const totals = node.views.fold(Totals);
  await totals.when.ready();
  console.log(`replayed ${formatTally(totals.get() ?? createTally())}`);
}

/** Writes reports, one at a time. */
async function worker({ node, name }: Process): Promise<void> {
  const [history, reports] = await Promise.all([node.open(History), node.open(Reports)]);
  reports.work(async ({ since, until }, { progress, signal }) => {
    progress(name);
    let peakMegabytes = 0;
    for await (const { at, value } of history.read({ start: { since }, follow: false, signal })) {
      if (at >= until) break;
      peakMegabytes = Math.max(peakMegabytes, value.megabytes);
    }
    await sleep(1_500, undefined, { signal }); // long enough to be killed in the middle
    return { worker: name, peakMegabytes };
  });
}

/** The program of each role, by its tag. */
export const roles = { seed, sensor, aggregator, recorder, reader, worker } as const;

/** The tag that decides what a process does. */
export type Role = keyof typeof roles;
