/** @module-tag slow */

import { seededRandom } from "@mosaik/primitives";
import { describe, expect, inject, it } from "vitest";
import type { MemoryDisk } from "../../src/storage/memory/index.ts";
import type { GroupLog } from "../../src/storage/port.ts";
import { type Expected, isAsExpected, openLog, run, storageOn } from "./crash-fixture.ts";
import { batchOf, entriesOf, hardOf, workload } from "./log-fixture.ts";

const operations = [...workload(200, seededRandom(3))];

describe("a log during 200 operations, with a crash at every call to the disk", () => {
  const outcomes = ["kept", "dropped", "torn", "reordered"] as const;
  /** Each outcome is tried at every call, or at every fourth: together at every call. */
  const stride = inject("casesMax") >= outcomes.length ? 1 : outcomes.length;

  it.each(outcomes)(
    "unsynced data is %s: everything acknowledged is found, and every batch completely or not at all",
    { timeout: 120_000 },
    async (outcome) => {
      let crashes = 0;
      const { failure } = await run(operations, async (call, disk, expected) => {
        if (call.number % stride !== outcomes.indexOf(outcome) % stride) return "done" as const;
        const crashed = disk.fork({ random: seededRandom(call.number) });
        crashed.crash(outcome);
        await recover(crashed, expected, `${outcome} at ${JSON.stringify(call)}`);
        crashes++;
        return "done" as const;
      });
      expect(failure).toBeUndefined();
      expect(crashes).toBeGreaterThan(900 / stride);
    },
  );

  it("a second crash during recovery loses nothing acknowledged", async () => {
    const { failure } = await run(operations.slice(0, 25), async (call, disk, expected) => {
      const moment = disk.fork();
      const outcome = outcomes[call.number % 4] ?? "torn";
      for (let again = 1; again < 14; again++) {
        const random = seededRandom(call.number);
        const crashed: MemoryDisk = moment.fork({
          random,
          onCall: ({ number }) => (number === again ? "failed" : "done"),
        });
        crashed.crash(outcome);
        await openLog(storageOn(crashed), "second").then(
          (log) => log.close(),
          () => {},
        );
        const after = crashed.fork({ random });
        after.crash(outcomes[again % 4] ?? "torn");
        await recover(after, expected, `${outcome} at ${call.number}, then at ${again}`);
      }
      return "done" as const;
    });
    expect(failure).toBeUndefined();
  });

  it("data that was found after a kill is still found after a crash", async () => {
    const { failure } = await run(operations, async (call, disk, expected) => {
      const killed = disk.fork();
      killed.kill();
      const log = await openLog(storageOn(killed), "second");
      const { stored, incarnation } = log;
      expect(await isAsExpected(log, expected), `kill at ${JSON.stringify(call)}`).toBe(true);
      killed.crash("dropped");
      const again = await openLog(storageOn(killed), "third");
      expect(again.stored, `crash after ${JSON.stringify(call)}`).toEqual(stored);
      expect(again.incarnation).toBe(incarnation);
      return "done" as const;
    });
    expect(failure).toBeUndefined();
  });
});

/** Opens a log after a crash, and checks that nothing was lost and that it accepts new entries. */
async function recover(disk: MemoryDisk, expected: Expected, title: string): Promise<void> {
  const storage = storageOn(disk);
  const log = await openLog(storage, "second");
  expect(await isAsExpected(log, expected), title).toBe(true);
  if (expected.acknowledged.hard) expect(log.incarnation, title).toBe("first");
  const entries = entriesOf(lastIndexOf(log) + 1, 1, 99);
  const all = [...(log.stored?.entries ?? []), ...entries];
  await log.append(batchOf({ hard: hardOf(99), entries }));
  await log.close();
  const again = await openLog(storage, "third");
  expect(again.stored?.hard, title).toEqual(hardOf(99));
  expect(again.stored?.entries, title).toEqual(all);
  await again.close();
}

function lastIndexOf({ stored }: GroupLog): number {
  return stored?.entries.at(-1)?.index ?? stored?.snapshot?.index ?? 0;
}
