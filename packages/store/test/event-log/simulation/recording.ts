import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { defineStream } from "@mosaik/streams";
import { z } from "zod";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import { collect } from "../../jobs/setup.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import type { Stage } from "./journal.ts";

/** Each item is its own number in the run of its producer. */
const Counts = defineStream("counts", { schema: z.number() });
export const Recorded = defineEventLog("recorded-counts", {
  schema: z.number(),
  duplicateWindowMs: 0,
});

/** Produces a stream until the faults stop beginning, and records the items of all its producers. */
export async function produceAndRecord({ sim }: Stage, process: Process): Promise<void> {
  const { node, clock, dice } = process;
  const producer = node.streams.produce(Counts, { recent: { items: dice.pick([3, 1_000]) } });
  const log = await insist(sim, () => node.open(Recorded));
  node.streams.record(Counts, log, {
    unknownFields: "drop",
    onGap: () => sim.count("gapsOfRecorders"),
  });
  for (let count = 0; sim.isStormy; count++) {
    await producer.send(count);
    await sleep(clock, dice.between(0, 200));
  }
}

/** Checks that the recording has each item at most once, and those of each run in order. */
export async function checkRecording({ sim }: Stage, { node }: Process): Promise<void> {
  const read = async () => collect((await node.open(Recorded)).read({ follow: false }));
  const latest = new Map<string, number>();
  for (const { id = "", value } of await insist(sim, read)) {
    const run = id.slice(0, id.lastIndexOf(":"));
    if (id !== `${run}:${value}` || value <= (latest.get(run) ?? -1))
      sim.violation(`the item ${value} is recorded as ${id}, after ${latest.get(run)}`);
    latest.set(run, value);
    sim.count("recordedItems");
  }
}
