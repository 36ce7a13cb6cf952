import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { describe, expect, inject, it } from "vitest";
import { checkpointBytes } from "../src/config.ts";
import {
  defineCustomMachine,
  type GroupStatus,
  type GroupTuning,
  lanTimings,
  type Participation,
} from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, inCluster, testKey } from "./cluster.ts";
import { NotesMember, startNotes } from "./persistent-members.ts";

const kibibyte = 1_024;

/** Pages of text by their number. A command overwrites a page. */
const Pages = defineCustomMachine("pages", {
  create: () => {
    const pages: string[] = [];
    return {
      pages,
      snapshot: () => pages.map((text) => encodeUtf8(text)),
      restore: (chunk: Uint8Array) => void pages.push(decodeUtf8(chunk)),
    };
  },
  apply: {
    write: ({ pages }, [number, text]: [number, string]) => {
      pages[number] = text;
    },
  },
  query: { all: ({ pages }) => pages.map((text) => text.slice(0, 8)) },
});

/** The limits in bytes, scaled down by about 500. Nothing is held beyond what the size of the state allows. */
const tuning: GroupTuning = {
  minVoters: 1,
  snapshotLogBytes: 64 * kibibyte,
  logMemoryBytes: 32 * kibibyte,
  applyBacklogBytes: 64 * kibibyte,
  heldLogBytes: 0,
};

async function join(cluster: Cluster, isDurable: boolean, participation: Participation = "normal") {
  const disk = new MemoryDisk();
  const node = await cluster.node();
  const storage = memoryStorage(isDurable ? { disk } : {});
  const options = { key: testKey(), timings: lanTimings, founders: 1 };
  const group = await node.groups.join(Pages, { ...options, storage, participation, tuning });
  let written = 0;
  return {
    group,
    /** Overwrites the next of a number of pages with 10 KiB. */
    write: (pages: number) =>
      group.execute("write", [written % pages, `${written++}`.padEnd(10 * kibibyte)]),
    logBytesOnDisk: (): number =>
      disk
        .files(group.id)
        .filter(({ name }) => name.startsWith("log-"))
        .reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

describe("a value that is overwritten again and again", () => {
  it("does not fill the log, although it is far from `snapshotEntries` entries", () =>
    inCluster(async (cluster) => {
      const member = await join(cluster, true);
      let mostBytes = 0;
      for (let count = 0; count < 100; count++) {
        await member.write(1);
        await cluster.sleep(1);
        mostBytes = Math.max(mostBytes, member.logBytesOnDisk());
      }
      expect(mostBytes).toBeLessThan(200 * kibibyte); // of 1,000 KiB that were written
    }));
});

describe("a new member, while the writes take 40 % of the network", () => {
  const pages = 200;
  const network = { bytesPerSecond: 1_000 * kibibyte };

  // The first two cover both kinds of storage and both kinds of member.
  const cases = [
    { isDurable: true, participation: "normal" },
    { isDurable: false, participation: "observer" },
    { isDurable: true, participation: "observer" },
    { isDurable: false, participation: "normal" },
  ] as const;

  it.each(cases.slice(0, inject("casesMax")))(
    "catches up with one snapshot, and is not online before (durable: $isDurable, $participation)",
    { tags: "slow" },
    ({ isDurable, participation }) =>
      inCluster(async (cluster) => {
        const first = await join(cluster, isDurable);
        for (let count = 0; count < 2 * pages; count++) await first.write(pages);
        let isOver = false;
        const writing = (async () => {
          while (!isOver) await Promise.all([first.write(pages), cluster.sleep(25)]);
        })();

        const { group } = await join(cluster, isDurable, participation);
        const seen: GroupStatus[] = [];
        let commitAfterDownload = 0;
        group.status.subscribe((status) => {
          seen.push(status);
          if (status.catchUp?.phase === "download")
            commitAfterDownload = first.group.status.value.committed;
        });
        await cluster.until(() => group.status.value.online, 20_000);
        expect(seen.find(({ online }) => online)?.applied).toBeGreaterThanOrEqual(
          commitAfterDownload,
        );

        const catchingUp = seen.filter(({ catchUp }) => catchUp !== undefined);
        expect(catchingUp.filter(({ online, reason }) => online || reason)).toEqual([]);
        const downloads = seen.flatMap(({ catchUp }) =>
          catchUp?.phase === "download" ? catchUp : [],
        );
        const done = downloads.map((progress) => progress.done);
        expect(done).toEqual(done.toSorted((a, b) => a - b));
        expect(new Set(done).size).toBeGreaterThan(2);
        expect(downloads[0]?.total).toBeGreaterThan(pages * 10 * kibibyte);
        expect(catchingUp.at(-1)?.catchUp?.phase).toBe("log");

        // The held log is released at the next snapshot, which on disk comes within 8 MB of log, or 20 seconds.
        await cluster.sleep(5_000);
        if (isDurable) {
          const heldBytes = first.logBytesOnDisk();
          await cluster.until(() => first.logBytesOnDisk() < heldBytes, 20_000);
        }
        isOver = true;
        await writing;
        await group.when.committed(first.group.status.value.committed);
        expect((await group.query("all")).value).toEqual((await first.group.query("all")).value);
        if (isDurable) expect(first.logBytesOnDisk()).toBeLessThan(1_200 * kibibyte);
      }, network),
  );
});

describe("a new member that applies more slowly than the group writes", () => {
  const throttled = "writes are slowed down, because a member cannot catch up at their rate";
  const released = "writes are no longer slowed down";

  /** A group whose writers would write 40 notes a second, and a new member that needs `applyMs` for each note. */
  async function start(cluster: Cluster, applyMs: number) {
    const limits = {
      ...tuning,
      snapshotEntries: 20,
      snapshotTrailing: 0,
      logMemoryBytes: 2 * kibibyte,
      applyBacklogBytes: 8 * kibibyte,
      inflightMessagesMax: 2,
      maxAppendEntries: 4,
      throttledBytesPerSecondMin: 1,
      heldLogBytes: 1_000 * kibibyte,
    };
    const first = at(await startNotes(cluster, 1, { tuning: limits }), 0);
    const writes = { count: 0, isOver: false };
    const writers = Array.from({ length: 4 }, async (_, writer) => {
      await cluster.sleep(25 * writer);
      for (; !writes.isOver; writes.count++)
        await Promise.all([first.group.execute("add", "note"), cluster.sleep(100)]);
    });
    await cluster.sleep(2_000);
    const slow = new NotesMember(cluster, 2, {
      tuning: limits,
      bytesPerChange: checkpointBytes / 4,
    });
    const restored = cluster.sleep(4_000);
    slow.onCall = ({ kind, file }) =>
      kind === "sync" && file?.startsWith("state-")
        ? Promise.all([restored, cluster.sleep(4 * applyMs)]).then(() => "done")
        : "done";
    await slow.start();
    return {
      first,
      slow,
      writesPerSecond: async (): Promise<number> => {
        const before = writes.count;
        await cluster.sleep(4_000);
        return (writes.count - before) / 4;
      },
      stop: (): Promise<unknown> => {
        writes.isOver = true;
        return Promise.all(writers);
      },
    };
  }

  it("catches up, because the leader slows the writes down until then", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { first, slow, stop } = await start(cluster, 35);
      await cluster.until(() => slow.group.status.value.online, 30_000);
      expect(first.lines.filter((line) => line === throttled)).toHaveLength(1);
      await cluster.until(() => first.lines.includes(released), 10_000);
      await stop();
    }),
  );

  it(
    "leaves the writers a quarter of their rate, and all of it once the member has stopped",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { first, slow, writesPerSecond, stop } = await start(cluster, 200);
        await cluster.until(() => first.lines.includes(throttled), 60_000);
        expect(await writesPerSecond()).toBeOneOf([10, 11]); // the four writers are admitted together
        slow.kill();
        await cluster.until(() => first.lines.includes(released), 2_000);
        await cluster.sleep(200);
        expect(await writesPerSecond()).toBe(40);
        await stop();
      }),
  );
});
