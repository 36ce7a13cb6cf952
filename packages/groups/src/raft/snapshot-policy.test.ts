import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { raftLimits } from "./limits.ts";
import { type RaftEntry, SnapshotPolicy } from "./log.ts";

const mebibyte = 1_024 * 1_024;

function entries(count: number, bytes: number): RaftEntry[] {
  const data = new Uint8Array(bytes);
  return Array.from({ length: count }, (_, at) => {
    return { index: at + 1, term: 1, kind: "command", data, configuration: undefined };
  });
}

function paceOf(snapshotBytes: number, entryBytes: number): SnapshotPolicy {
  const pace = new SnapshotPolicy();
  pace.saved(snapshotBytes);
  pace.applying(entries(100, entryBytes - 32));
  return pace;
}

describe("the snapshot policy", () => {
  test("a state that is small compared to the log is saved every 10,000 entries", () => {
    expect(paceOf(mebibyte, 1_024).stride(raftLimits)).toBe(10_000);
    expect(new SnapshotPolicy().stride(raftLimits)).toBe(10_000);
  });

  test("a state of 200 MiB with entries of 256 bytes is saved only every 320,000 entries", () => {
    expect(paceOf(200 * mebibyte, 256).stride(raftLimits)).toBe(320_000);
  });

  test("after a missed snapshot, the interval falls to 10,000 entries until the next snapshot is requested", () => {
    const pace = paceOf(200 * mebibyte, 256);
    pace.missed();
    expect(pace.stride(raftLimits)).toBe(10_000);
    pace.requested(entries(100, 224));
    expect(pace.stride(raftLimits)).toBe(320_000);
  });

  test("the log between two snapshots is at least a quarter of a snapshot's size, as far as its limit of 256 MiB allows", () => {
    const sizes = fc.integer({ min: 0, max: 4_096 * mebibyte });
    const property = fc.property(sizes, fc.integer({ min: 32, max: 4_096 }), (snapshot, entry) => {
      const stride = paceOf(snapshot, entry).stride(raftLimits);
      const logBytes = stride * entry;
      expect(Number.isInteger(Math.log2(stride / 10_000))).toBe(true);
      expect(logBytes).toBeLessThanOrEqual(256 * mebibyte);
      expect(logBytes * 4 >= snapshot || 2 * logBytes > 256 * mebibyte).toBe(true);
    });
    fc.assert(property, { numRuns: 50 });
  });

  /** The positions of the snapshots while entries of these sizes are applied one by one, from `firstIndex` on. */
  function positionsOf(sizes: readonly number[], firstIndex = 1): number[] {
    const policy = new SnapshotPolicy();
    const bytes = new Uint8Array(mebibyte);
    return sizes.flatMap((size, at) => {
      const [index, data] = [firstIndex + at, bytes.subarray(0, size)];
      const entry = { index, term: 1, kind: "command", data, configuration: undefined } as const;
      return policy.due([entry], raftLimits) ?? [];
    });
  }

  test("with entries of 200 KiB, members take snapshots at the same positions, wherever they started", () => {
    const sizes = new Array<number>(400).fill(200 * 1_024);
    expect(positionsOf(sizes)).toEqual([128, 256, 384]);
    expect(positionsOf(sizes, 51)).toEqual([128, 256, 384]);
  });

  test("large entries that follow many small entries cause a snapshot after 32 MiB at the latest", () => {
    const sizes = [...new Array<number>(8_300).fill(10), ...new Array<number>(40).fill(mebibyte)];
    expect(positionsOf(sizes)).toEqual([8_332]);
  });
});
