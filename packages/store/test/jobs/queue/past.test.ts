// The bounds of what a queue remembers. Reaching them would take a whole node a day, or a thousand workers.

import { layout } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { memoryEngine } from "../../../src/engine/engine.ts";
import { Store } from "../../../src/engine/store.ts";
import { WritableTable } from "../../../src/engine/tables.ts";
import { queueLimits } from "../../../src/jobs/queue/operations/limits.ts";
import { readHistory, sampleQueue } from "../../../src/jobs/queue/operations/records/history.ts";
import {
  queueHeadLayout,
  readQueueHead,
} from "../../../src/jobs/queue/operations/records/queue-head.ts";
import { queueKeys } from "../../../src/jobs/queue/operations/records/queue-keys.ts";
import {
  readProfile,
  retireProfile,
  storeProfile,
} from "../../../src/jobs/queue/operations/records/worker-profiles.ts";
import { numbers } from "../setup.ts";

const emptyTable = () => new WritableTable(new Store(memoryEngine()), numbers(), 1, 0);

it.each([1, 7, 1_440, 1_500])(
  "a history with a write every %i minutes stays exact",
  { tags: "slow" },
  (every) => {
    const table = emptyTable();
    const { historyMinutes } = queueLimits;
    const lastMinute = 3 * historyMinutes + 5;
    for (let minute = every; minute <= lastMinute; minute += every) {
      const head = readQueueHead(table);
      sampleQueue(table, head, { now: minute * 60_000, hasSpareRoom: () => true });
      head.totals.completed += minute;
      table.put(queueKeys.head, layout.encode(queueHeadLayout, head));
    }
    expect(table.count()).toBeLessThanOrEqual(historyMinutes + 1);
    const minutes = Array.from({ length: historyMinutes }, (_, at) => lastMinute - at).reverse();
    expect(readHistory(table, historyMinutes, lastMinute * 60_000)).toMatchObject(
      minutes.map((at) => ({ atMs: at * 60_000, completed: at % every === 0 ? at : 0 })),
    );
  },
);

it("the names of the workers that have left last are kept, however early they joined", () => {
  const table = emptyTable();
  const count = queueLimits.formerWorkers + 1;
  for (let worker = count; worker >= 1; worker--) {
    storeProfile(table, worker, { name: `w${worker}`, peer: "", concurrency: 1, sinceMs: 0 });
    retireProfile(table, worker);
  }
  expect([1, count - 1, count].map((worker) => readProfile(table, worker)?.name)).toEqual([
    "w1",
    `w${count - 1}`,
    undefined,
  ]);
});
