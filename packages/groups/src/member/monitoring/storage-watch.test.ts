import { type PeerId, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { SharedProbe } from "../../storage/shared-probe.ts";
import { StorageWatch } from "./storage-watch.ts";

const hourMs = 3_600_000;

it("a watch on a log reports low space once, and a damaged log within a day", {
  tags: "slow",
}, async () => {
  const world = new World({ seed: 1 });
  const seen: unknown[] = [];
  let place: string | undefined;
  let isDamaged = false;
  let writingMs = 0;
  const watch = new StorageWatch({
    storage: {
      verify: async () => {
        if (isDamaged) throw new Error("record 7 has changed on the disk");
      },
      lowSpace: async () => place,
    },
    clock: world.clock(),
    host: { id: undefined, watchEventLoop: () => ({ stalls: () => [], close() {} }) },
    log: silentLogger,
    peer: "a" as PeerId,
    announceStarvation: () => expect.unreachable(),
    writingMs: () => writingMs,
    alarms: {
      raiseAlarm: (_, kind, reason) => seen.push(`${kind}: ${reason}`),
      clearAlarm: (kind) => seen.push(`${kind} ends`),
    },
    failed: (error) => seen.push(String(error)),
  });
  watch.start();
  await world.settle(
    (async () => {
      await world.sleep(hourMs);
      place = "/data";
      await world.sleep(hourMs);
      place = undefined;
      await world.sleep(hourMs);
      expect(seen.splice(0)).toEqual([
        "low-space: little space is left for /data",
        "low-space ends",
      ]);
      writingMs = 5_000;
      await world.sleep(10_000);
      writingMs = 0;
      await world.sleep(20_000);
      expect(seen).toEqual([
        "slow-disk: writing to the disk takes more than 1 s",
        "slow-disk ends",
      ]);
      isDamaged = true;
      await world.sleep(25 * hourMs);
      expect(seen.slice(2)).toEqual(["Error: record 7 has changed on the disk"]);
      watch.close();
    })(),
    { withinMs: 100 * hourMs },
  );
});

it("an idle disk that refuses every probe counts as hanging until a probe succeeds", async () => {
  const world = new World({ seed: 1 });
  const alarms = new Set<string>();
  let isWritable = false;
  const watch = new StorageWatch({
    storage: { verify: async () => {}, probe: async () => isWritable },
    clock: world.clock(),
    host: { id: undefined, watchEventLoop: () => ({ stalls: () => [], close() {} }) },
    log: silentLogger,
    peer: "a" as PeerId,
    announceStarvation: () => expect.unreachable(),
    writingMs: () => 0,
    alarms: {
      raiseAlarm: (_, kind) => alarms.add(kind),
      clearAlarm: (kind) => alarms.delete(kind),
    },
    failed: () => expect.unreachable(),
  });
  watch.start();
  await world.run(20_000);
  expect([...alarms]).toEqual(["hung-disk"]);
  isWritable = true;
  await world.run(20_000);
  expect([...alarms]).toEqual([]);
  watch.close();
});

it("a neighbour's probe counts as a write at once, unless the member has never probed or is writing", async () => {
  const world = new World({ seed: 1 });
  const sharedProbe = new SharedProbe();
  let writingMs = 0;
  const watch = new StorageWatch({
    storage: { verify: async () => {}, probe: async () => true, sharedProbe },
    clock: world.clock(),
    host: { id: undefined, watchEventLoop: () => ({ stalls: () => [], close() {} }) },
    log: silentLogger,
    peer: "a" as PeerId,
    announceStarvation: () => expect.unreachable(),
    writingMs: () => writingMs,
    alarms: { raiseAlarm: () => expect.unreachable(), clearAlarm: () => expect.unreachable() },
    failed: () => expect.unreachable(),
  });
  watch.start();
  sharedProbe.succeeded();
  expect(watch.writes).toBe(0);
  await world.run(5_000);
  expect(watch.writes).toBe(1);
  sharedProbe.succeeded();
  expect(watch.writes).toBe(2);
  writingMs = 100;
  sharedProbe.succeeded();
  expect(watch.writes).toBe(2);
  watch.close();
});
