import { type Clock, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import {
  applyTurnBytes,
  applyTurnMs,
  snapshotBackoff,
  snapshotSliceMs,
  snapshotSliceMsMax,
} from "../config.ts";
import { raftLimits } from "../raft/limits.ts";
import type { RaftEntry } from "../raft/log.ts";
import { TimeSlicer } from "../snapshots/time-slicer.ts";
import { VolatileLog } from "../storage/memory/memory-storage.ts";
import { type AnyReplica, ApplyQueue } from "./apply-queue.ts";
import type { Applied } from "./replica.ts";
import { StateScans } from "./state-scans.ts";

/** A queue with a replica that records the applied entries. */
function scene() {
  const world = new World({ seed: 1 });
  const applied: number[] = [];
  const advanced: number[] = [];
  const told: string[] = [];
  const machine = { snapshots: 0, fails: false, applyMs: 0, busyMs: 0 };
  const clock = world.clock();
  const replica = {
    apply: ({ index }: RaftEntry): Applied<never> | undefined => {
      applied.push(index);
      machine.busyMs += machine.applyMs;
      return undefined;
    },
    scans: new StateScans(),
    settle: () => {},
    startRestore: () => ({ take: () => [], finish: () => true }),
    position: 1,
    snapshot: () => {
      machine.snapshots++;
      if (machine.fails) throw new Error("no");
      return [new Uint8Array(10)];
    },
  } as unknown as AnyReplica<never>; // nothing else of it is used here
  const log = new VolatileLog("one", () => {});
  const queue = new ApplyQueue<never>({
    limits: raftLimits,
    replica,
    storage: log,
    clock: { ...spread(clock), monotonic: () => clock.monotonic() + machine.busyMs },
    log: silentLogger,
    listener: {
      applied: () => {},
      reached: () => {},
      advanced: (position) => advanced.push(position),
      restored: () => {},
      broken: (_, error) => {
        throw error;
      },
    },
    snapshots: {
      isOnHold: () => false,
      saved: ({ index }, bytes) => told.push(`saved ${index}, ${bytes} bytes`),
      missed: (error) => told.push(error === undefined ? "missed" : `missed: ${error}`),
    },
  });
  return { world, queue, applied, advanced, told, machine, log };
}

function spread(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    monotonic: () => clock.monotonic(),
    after: (ms, run) => clock.after(ms, run),
    soon: (run) => clock.soon(run),
    load: (importing) => clock.load(importing),
  };
}

function entries(from: number, count: number, bytes: number): RaftEntry[] {
  return Array.from({ length: count }, (_, at) => ({
    index: from + at,
    term: 1,
    kind: "command",
    data: new Uint8Array(bytes),
    configuration: undefined,
  }));
}

test("entries that fit into a turn of the event loop are applied at once", () => {
  const { queue, applied, advanced } = scene();
  queue.push(entries(1, 100, 64));
  expect(applied).toHaveLength(100);
  expect(advanced).toEqual([100]);
  expect(queue.isBehind).toBe(false);
});

test("entries that are not urgent are applied in the next turn, and later ones after them", async () => {
  const { world, queue, applied } = scene();
  queue.push(entries(1, 2, 64), undefined, "soon");
  queue.push(entries(3, 1, 64));
  expect(applied).toEqual([]);
  expect(queue.isBehind).toBe(true);
  await world.run(1);
  expect(applied).toEqual([1, 2, 3]);
  expect(queue.isBehind).toBe(false);
});

test("many entries are applied in several turns, in order and once, and later ones wait", async () => {
  const { world, queue, applied, advanced } = scene();
  const part = applyTurnBytes / 2;
  queue.push(entries(1, 10, part));
  expect(applied).toEqual([1, 2, 3]);
  expect(queue.isBehind).toBe(true);
  queue.push(entries(11, 2, 64));
  expect(applied).toEqual([1, 2, 3]);
  await world.run(1);
  expect(applied).toEqual(Array.from({ length: 12 }, (_, at) => at + 1));
  expect(advanced.at(-1)).toBe(12);
  expect(queue.isBehind).toBe(false);
});

test("a turn ends after its time limit, whatever the size of the commands", async () => {
  const { world, queue, applied, machine } = scene();
  machine.applyMs = 1;
  queue.push(entries(1, 3 * applyTurnMs, 8));
  expect(applied).toHaveLength(applyTurnMs);
  await world.run(1);
  expect(applied).toHaveLength(3 * applyTurnMs);
});

test("nothing is applied after it was closed", async () => {
  const { world, queue, applied } = scene();
  queue.push(entries(1, 10, applyTurnBytes));
  queue.close();
  await world.run(1);
  expect(applied).toEqual([1, 2]);
});

test("a failed snapshot is reported, and repeated after a wait that doubles each time", async () => {
  const { world, queue, told, machine } = scene();
  let index = 0;
  const snapshot = async (): Promise<string[]> => {
    index++;
    const meta = { index, term: 1, configuration: { members: [] }, configurationIndex: 1 };
    queue.push(entries(index, 1, 10), meta);
    await world.run(1);
    return told.splice(0);
  };
  machine.fails = true;
  expect(await snapshot()).toEqual(["missed: Error: no"]);
  expect(await snapshot()).toEqual(["missed"]);
  await world.run(snapshotBackoff.firstMs);
  expect(await snapshot()).toEqual(["missed: Error: no"]);
  await world.run(snapshotBackoff.firstMs);
  expect(await snapshot()).toEqual(["missed"]);
  expect(machine.snapshots).toBe(2);
  machine.fails = false;
  await world.run(snapshotBackoff.firstMs);
  expect(await snapshot()).toEqual(["saved 5, 10 bytes"]);
  machine.fails = true;
  expect(await snapshot()).toEqual(["missed: Error: no"]);
  await world.run(snapshotBackoff.firstMs);
  machine.fails = false;
  expect(await snapshot()).toEqual(["saved 7, 10 bytes"]);
});

test("after a snapshot was restored, the next one is taken when a quarter of its size was applied", async () => {
  const { world, queue, told, log } = scene();
  const meta = (index: number) => {
    return { index, term: 1, configuration: { members: [] }, configurationIndex: 1 };
  };
  const stage = log.stageSnapshot(meta(1));
  for (let chunk = 0; chunk < 4; chunk++) await stage.write(new Uint8Array(1_000));
  await stage.finish();
  await log.saveSnapshot(meta(1));
  queue.restore(meta(1), Promise.resolve());
  for (let index = 2; index <= 4; index++) {
    queue.push(entries(index, 1, 500), meta(index));
    await world.run(10);
  }
  expect(told).toEqual(["missed", "saved 3, 10 bytes", "saved 4, 10 bytes"]);
});

test("a long snapshot is taken in slices, with pauses of the same length", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  let busyMs = 0;
  const madeAt: number[] = [];
  const replica = {
    apply: () => undefined,
    scans: new StateScans(),
    settle: () => {},
    *snapshot() {
      for (let record = 0; record < 20; record++) {
        busyMs += 1; // a record takes a millisecond
        madeAt.push(Math.round(clock.monotonic()));
        yield undefined;
      }
      yield new Uint8Array(1);
    },
  } as unknown as AnyReplica<never>; // nothing else of it is used here
  const queue = new ApplyQueue<never>({
    limits: raftLimits,
    replica,
    storage: new VolatileLog("one", () => {}),
    clock: { ...spread(clock), monotonic: () => clock.monotonic() + busyMs },
    log: silentLogger,
    listener: {
      applied: () => {},
      reached: () => {},
      advanced: () => {},
      restored: () => {},
      broken: (_, error) => {
        throw error;
      },
    },
    snapshots: { isOnHold: () => false, saved: () => {}, missed: () => {} },
  });
  const configuration = { voters: [], learners: [] };
  const meta = { index: 1, term: 1, configuration } as unknown as Parameters<typeof queue.push>[1];
  queue.push(entries(1, 1, 8), meta);
  await world.run(1_000);
  const slices = Map.groupBy(madeAt, (at) => at);
  expect([...slices.values()].map(({ length }) => length)).toEqual(
    Array.from({ length: 20 / snapshotSliceMs }, () => snapshotSliceMs),
  );
  expect([...slices.keys()].map((at) => at - (madeAt[0] ?? 0))).toEqual(
    Array.from({ length: 20 / snapshotSliceMs }, (_, slice) => slice * snapshotSliceMs),
  );
});

test.each([
  { otherMs: 0, sliceMs: snapshotSliceMs },
  { otherMs: 9, sliceMs: 9 },
  { otherMs: 100, sliceMs: snapshotSliceMsMax },
])(
  "urgent work gets $sliceMs ms after other work took $otherMs ms",
  async ({ otherMs, sliceMs }) => {
    const world = new World({ seed: 1 });
    let nowMs = 0;
    const slices = new TimeSlicer({ ...spread(world.clock()), monotonic: () => nowMs });
    const turning = slices.turn();
    nowMs += otherMs;
    await world.settle(turning);
    while (!slices.isOver) nowMs++;
    expect(nowMs - otherMs).toBe(sliceMs);
  },
);
