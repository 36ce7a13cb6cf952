import { MosaikError } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { diagnosticsLimits } from "../../transport/src/config.ts";
import {
  checkpointAfterMs,
  checkpointBytes,
  pinnedSnapshotIdleMs,
  snapshotDiskChunks,
} from "../src/config.ts";
import {
  defineCustomMachine,
  downloadSnapshot,
  lanTimings,
  noMachine,
  uploadSnapshot,
} from "../src/index.ts";
import { GroupsSection } from "../src/internal.ts";
import type { CrashOutcome, DiskCall, MemoryDisk } from "../src/storage/memory/index.ts";
import { at, type Cluster, counterRules, inCluster, ownEntry } from "./cluster.ts";
import {
  dayMs,
  type NotesMember,
  numbered,
  startNotes,
  whenSettled,
  write,
} from "./persistent-members.ts";

const compacting = { snapshotEntries: 5, snapshotTrailing: 0 };

const isStateSync = ({ kind, file }: DiskCall): boolean =>
  kind === "sync" && file?.startsWith("state-") === true;

function followerOf(members: readonly NotesMember[]): NotesMember {
  return at(
    members.filter(({ group }) => group.status.value.role !== "leader"),
    0,
  );
}

function leaderOf(members: readonly NotesMember[]): NotesMember {
  return at(
    members.filter(({ group }) => group.status.value.role === "leader"),
    0,
  );
}

/** Holds back the syncs of a member's machine until the returned function is called. */
function stallCheckpoints(member: NotesMember): () => void {
  const { promise, resolve } = Promise.withResolvers<"done">();
  member.onCall = (call) => (isStateSync(call) ? promise : "done");
  return () => resolve("done");
}

describe("a persistent machine", () => {
  test("opens where it was closed, without loading or applying anything", () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1, { tuning: compacting }), 0);
      await write(member, numbered(12));
      expect(member.calls.snapshot).toBe(0);
      await member.stop();
      await member.start();
      expect(await member.notes()).toEqual(numbered(12));
      expect(member.calls).toEqual({ apply: 0, snapshot: 0, restore: 0 });
      expect(member.files("snapshot-")).toEqual([]);
    }));

  test("applies only the commands after its last checkpoint when it was killed", () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      await write(member, numbered(10));
      await cluster.sleep(checkpointAfterMs + 100);
      await write(member, ["late", "later"]);
      member.kill();
      await member.start();
      expect(await member.notes()).toEqual([...numbered(10), "late", "later"]);
      expect(member.calls).toEqual({ apply: 2, snapshot: 0, restore: 0 });
    }));

  test("keeps its log until a checkpoint is synced, and applies nothing while its buffer is full", () =>
    inCluster(async (cluster) => {
      const bytesPerChange = Math.ceil(checkpointBytes / 10);
      const options = { tuning: { snapshotTrailing: 0 }, bytesPerChange };
      const member = at(await startNotes(cluster, 1, options), 0);
      const resume = stallCheckpoints(member);
      const [firstSegment] = member.files("log-");
      const notes = numbered(40).map((note) => note.padEnd(200));
      await write(member, notes.slice(0, 20));
      const rest = Promise.all(
        notes.slice(20).map((note) => member.group.execute("add", note, ownEntry())),
      );
      await cluster.sleep(1_000);
      expect(member.calls.apply).toBe(20); // ten are being written, and ten fill the buffer again
      expect(member.files("log-")).toContain(firstSegment);
      resume();
      await rest;
      expect(await member.notes()).toEqual(notes);
      await cluster.sleep(100);
      expect(member.files("log-")).not.toContain(firstSegment);
    }));

  test(
    "makes a snapshot only for a member that has fallen behind, and removes it afterwards",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const members = await startNotes(cluster, 3, { tuning: compacting });
        const [leader, behind] = [leaderOf(members), followerOf(members)];
        behind.kill();
        await write(leader, numbered(30));
        expect(leader.calls.snapshot).toBe(0);
        await behind.start();
        await whenSettled(cluster, members);
        expect(await behind.notes()).toEqual(numbered(30));
        expect([leader.calls.snapshot, behind.calls.restore]).toEqual([1, 30]);
        await cluster.sleep(2 * pinnedSnapshotIdleMs);
        expect(members.flatMap((member) => member.files("snapshot-"))).toEqual([]);
        expect(behind.files("state-")).toHaveLength(1);
      }),
  );

  test("takes over the data of a machine in memory, but not the other way round", () =>
    inCluster(async (cluster) => {
      const inMemory = { tuning: compacting, isInMemory: true };
      const member = at(await startNotes(cluster, 1, inMemory), 0);
      await write(member, numbered(12));
      await member.stop();
      member.options = { tuning: compacting };
      await member.start();
      expect(await member.notes()).toEqual(numbered(12));
      await member.stop();
      member.options = inMemory;
      await expect(member.start()).rejects.toMatchObject({ code: "INCOMPATIBLE" });
      expect(member.wasRepaired).toBe(false);
    }));

  test("cannot have a previous version", () => {
    const { name } = noMachine;
    const open = () => Promise.reject(new Error("not opened"));
    expect(() =>
      defineCustomMachine(name, { version: 2, previous: noMachine, ...counterRules, open }),
    ).toThrow("a state in files cannot be migrated");
  });
});

describe("a failure of a persistent machine's files", () => {
  test("is no rejection, even if the machine turns it into one", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3);
      const member = followerOf(members);
      member.nextFault = Object.assign(new Error("the disk failed"), { code: "EIO" });
      await expect(member.group.execute("add", "kept")).rejects.toMatchObject({
        code: "STORAGE_FAILED",
      });
      expect(member.lines).toContain("the storage failed; the member stops");
      await cluster.sleep(100);
      await whenSettled(cluster, members);
      for (const each of members) expect(await each.notes()).toEqual(["kept"]);
      expect(member.wasRepaired).toBe(false);
    }),
  );

  test("while the log is applied at the start stops the member, which then tries again", () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      await write(member, numbered(3));
      member.kill();
      member.nextFault = Object.assign(new Error("the disk failed"), { code: "EIO" });
      await member.start();
      await whenSettled(cluster, [member]);
      expect(member.lines).toContain("the storage failed; the member stops");
      expect(await member.notes()).toEqual(numbered(3));
    }));

  test.each([
    { fault: "failed", detail: "io", attempts: 5 }, // at once, and after pauses of 0, 1, 2 and 4 seconds
    { fault: "full", detail: "full", attempts: 11 }, // twice at once, and then every second
  ] as const)(
    "that lasts ($detail) is tried again after pauses, and loses nothing",
    ({ fault, detail, attempts }) =>
      inCluster(async (cluster) => {
        const member = at(await startNotes(cluster, 1, { bytesPerChange: checkpointBytes }), 0);
        member.onCall = (call) =>
          call.kind === "write" && call.file?.startsWith("state-") ? fault : "done";
        await member.group.feed("add", "kept").catch(() => {});
        await cluster.sleep(9_500);
        const stops = member.lines.filter(
          (line) => line === "the storage failed; the member stops",
        );
        expect(stops).toHaveLength(attempts);
        await expect(member.notes("weak")).rejects.toMatchObject({
          code: "STORAGE_FAILED",
          detail,
        });
        member.onCall = () => "done";
        await whenSettled(cluster, [member]);
        expect(await member.notes()).toEqual(["kept"]);
      }),
  );

  const damages: Record<string, (member: NotesMember, cluster: Cluster) => Promise<unknown>> = {
    "the last checkpoint is damaged": async (member) => {
      await member.stop();
      const { bytes } = at(
        member.disk.files(member.group.id).filter(({ name }) => name === "state-1"),
        0,
      );
      member.disk.flip(member.group.id, "state-1", bytes - 1);
      await member.start();
    },
    "the files are missing": async (member) => {
      await member.stop();
      member.disk.remove(member.group.id, "state-1");
      await member.start();
    },
    "a query meets damage": async (member) => {
      member.nextFault = new MosaikError("STORAGE_FAILED", "bad page", { detail: "corrupt" });
      await expect(member.notes("weak")).rejects.toMatchObject({ code: "STORAGE_FAILED" });
    },
  };

  test.each(Object.entries(damages))(
    "is repaired from the others if %s",
    { tags: "slow" },
    (_, damage) =>
      inCluster(async (cluster) => {
        const members = await startNotes(cluster, 3, { tuning: compacting });
        const member = followerOf(members);
        await write(member, numbered(12));
        const former = member.group.me;
        await damage(member, cluster);
        await cluster.until(() => member.group.me !== former);
        await whenSettled(cluster, members);
        expect(member.wasRepaired).toBe(true);
        expect(await member.notes()).toEqual(numbered(12));
      }),
  );

  test("is not repaired if the damaged data cannot be set aside, and the log says so", () =>
    inCluster(async (cluster) => {
      const member = followerOf(await startNotes(cluster, 3));
      await write(member, numbered(2));
      member.disk.archive = () => {
        throw new Error("the folder cannot be renamed");
      };
      member.nextFault = new MosaikError("STORAGE_FAILED", "bad page", { detail: "corrupt" });
      await expect(member.notes("weak")).rejects.toMatchObject({ code: "STORAGE_FAILED" });
      await cluster.until(() => member.lines.some((line) => line.includes("cannot be set aside")));
    }));

  test("is repaired once a third member is back that was away for long", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3, { tuning: compacting });
      const [leader, away] = [leaderOf(members), followerOf(members)];
      away.kill();
      await write(leader, numbered(12));
      expect(leader.group.status.value.settled).toBe(false);
      await cluster.sleep(2 * lanTimings.demoteAfterMs);
      // Readiness probes must not take the two others out of service for as long as the third is away.
      const others = members.filter((member) => member !== away);
      expect(others.map(({ group }) => group.status.value.settled)).toEqual([true, true]);
      await write(leader, ["on two disks"]);
      leader.nextFault = new MosaikError("STORAGE_FAILED", "bad page", { detail: "corrupt" });
      await expect(leader.notes("weak")).rejects.toMatchObject({ code: "STORAGE_FAILED" });
      await cluster.until(() => leader.wasRepaired);
      await away.start();
      await whenSettled(cluster, members);
      for (const each of members)
        expect(await each.notes()).toEqual([...numbered(12), "on two disks"]);
    }),
  );

  test("that nothing reads is found by the daily verification", () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1, { tuning: compacting }), 0);
      await write(member, numbered(12));
      await cluster.sleep(dayMs + 100);
      expect(member.wasRepaired).toBe(false);
      member.disk.flip(member.group.id, "state-1", 40);
      await cluster.sleep(dayMs + 100);
      expect(member.wasRepaired).toBe(true);
    }));
});

/** A disk as a power failure during one of its calls leaves it. */
interface Crash {
  readonly at: string;
  readonly disk: MemoryDisk;
  /** What the member had acknowledged, or had applied, by then. */
  readonly count: number;
}

/** Records what a power failure would leave at each call that changes a member's disk. */
function recordCrashes(member: NotesMember, count: () => number): Crash[] {
  const crashes: Crash[] = [];
  const outcomes: CrashOutcome[] = ["dropped", "kept", "reordered"];
  member.onCall = ({ kind, file, number }) => {
    if (kind === "read" || kind === "list" || kind === "open" || file === "mark") return "done";
    for (const outcome of kind === "write" ? outcomes.slice(2) : outcomes.slice(0, 2)) {
      const disk = member.disk.fork();
      disk.crash(outcome);
      crashes.push({ at: `${kind} ${file} (call ${number}, ${outcome})`, disk, count: count() });
    }
    return "done";
  };
  return crashes;
}

/** Starts a member alone from a crashed disk, and returns its notes once it has applied what it can. */
async function notesAfter(member: NotesMember, { at, disk }: Crash): Promise<string[]> {
  member.disk = disk;
  const { status } = await member.start("none");
  await member.network.until(() => status.value.applied === status.value.committed);
  const notes = await member.notes(member.options.founders === 1 ? "strong" : "weak");
  await member.network.sleep(1);
  const left = { at, wasRepaired: member.wasRepaired, states: member.files("state-").length };
  expect(left).toEqual({ at, wasRepaired: false, states: 1 });
  member.kill();
  return notes;
}

describe("a power failure at any call to the disk", () => {
  test("loses no acknowledged command, and applies none twice", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const options = { tuning: { snapshotEntries: 3, snapshotTrailing: 0 } };
      const member = at(await startNotes(cluster, 1, options), 0);
      const notes = numbered(5).map((note) => note.padEnd(400));
      let acknowledged = 0;
      const crashes = recordCrashes(member, () => acknowledged);
      for (const note of notes) acknowledged = await member.group.execute("add", note);
      await member.stop();
      expect(crashes.filter(({ at }) => at.startsWith("sync state-")).length).toBeGreaterThan(2);
      for (const crash of crashes) {
        const found = await notesAfter(member, crash);
        const count = Math.max(crash.count, found.length);
        expect({ at: crash.at, found }).toEqual({ at: crash.at, found: notes.slice(0, count) });
      }
    }),
  );

  test("leaves the old state or the whole snapshot while that is installed", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const options = { tuning: compacting, bytesPerChange: checkpointBytes };
      const members = await startNotes(cluster, 3, options);
      const [leader, behind] = [leaderOf(members), followerOf(members)];
      await write(behind, numbered(3));
      await cluster.sleep(100);
      behind.kill();
      await write(leader, numbered(20).slice(3));
      await cluster.sleep(100);
      await behind.start();
      const crashes = recordCrashes(behind, () => behind.calls.restore);
      await whenSettled(cluster, members);
      for (const member of members) member.kill();
      const counts = new Set<number>();
      for (const crash of crashes) {
        const found = await notesAfter(behind, crash);
        // The loading begins when the log has the snapshot, which is what the leader is told.
        const count = crash.count > 0 || found.length > 3 ? 20 : 3;
        expect({ at: crash.at, found }).toEqual({ at: crash.at, found: numbered(count) });
        counts.add(count);
      }
      expect([...counts]).toEqual([3, 20]);
    }),
  );

  test("loses nothing if a checkpoint is ahead of the member's own log", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3, { bytesPerChange: checkpointBytes });
      const [leader, member] = [leaderOf(members), followerOf(members)];
      await write(member, numbered(2));
      await cluster.sleep(100);
      member.onCall = ({ kind, file }) =>
        kind === "sync" && file?.startsWith("log-") ? new Promise(() => {}) : "done";
      await write(leader, ["ahead"]);
      await cluster.until(() => member.calls.apply === 3);
      await cluster.sleep(100);
      member.kill();
      member.disk.crash("dropped");
      member.onCall = () => "done";
      await member.start();
      expect(await member.notes("weak")).toEqual([...numbered(2), "ahead"]);
      await write(member, ["after"]);
      expect(await member.notes()).toEqual([...numbered(2), "ahead", "after"]);
      expect([member.calls.apply, member.calls.restore]).toEqual([1, 0]);
    }),
  );
});

describe("the backup of a persistent machine", () => {
  async function collect(download: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
    const parts: Uint8Array[] = [];
    for await (const part of download) parts.push(part);
    return parts;
  }

  async function backUp(member: NotesMember): Promise<Uint8Array[]> {
    await using inspection = await member.inspect();
    return await collect(downloadSnapshot(inspection, member.group.id));
  }

  test(
    "has the state at the request, however long the copy takes, and restores all members",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const members = await startNotes(cluster, 3, { bytesPerChange: checkpointBytes });
        const member = followerOf(members);
        await write(member, numbered(3));
        member.onCall = ({ kind, file }) =>
          kind === "write" && file?.startsWith("snapshot-")
            ? cluster.sleep(3_500).then(() => "done")
            : "done";
        const backup = backUp(member);
        await cluster.until(() => member.calls.snapshot === 1);
        await write(member, ["too late"]);
        const file = await backup;
        expect(file.filter((part) => part.byteLength === 0)).toHaveLength(3);
        member.onCall = () => "done";
        await cluster.sleep(10);
        expect(member.files("snapshot-")).toEqual([]);

        await using inspection = await member.inspect();
        const instance = await uploadSnapshot(inspection, member.group.id, file);
        await cluster.until(() =>
          members.every(({ group }) => group.status.value.instance === instance),
        );
        await whenSettled(cluster, members);
        await member.stop();
        await member.start();
        await write(member, ["after"]);
        for (const each of members) {
          expect(await each.notes()).toEqual([...numbered(3), "after"]);
          expect(each.files("state-")).toHaveLength(1);
        }
      }),
  );

  test("is loaded once by each member", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3);
      const member = leaderOf(members);
      await write(member, numbered(5));
      await using inspection = await member.inspect();
      const instance = await uploadSnapshot(inspection, member.group.id, await backUp(member));
      await cluster.until(() =>
        members.every(({ group }) => group.status.value.instance === instance),
      );
      await whenSettled(cluster, members);
      expect(members.map(({ calls }) => calls.restore)).toEqual([5, 5, 5]);
    }),
  );

  test("is restored into files whose later damage is repaired", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3);
      const member = leaderOf(members);
      await write(member, ["saved"]);
      await using inspection = await member.inspect();
      const instance = await uploadSnapshot(inspection, member.group.id, await backUp(member));
      await cluster.until(() =>
        members.every(({ group }) => group.status.value.instance === instance),
      );
      await whenSettled(cluster, members);
      member.nextFault = new MosaikError("STORAGE_FAILED", "bad page", { detail: "corrupt" });
      await write(followerOf(members), ["later"]);
      await cluster.until(() => member.wasRepaired);
      await whenSettled(cluster, members);
      expect(await member.notes()).toEqual(["saved", "later"]);
    }),
  );

  test(
    "is copied with several writes at a time, and is whole whichever of them ends first",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const member = at(await startNotes(cluster, 1), 0);
        const notes = numbered(10).map((note) => note.padEnd(250_000));
        await write(member, notes);
        let writing = 0;
        let most = 0;
        member.onCall = async ({ kind, file }) => {
          if (kind !== "write" || !file?.startsWith("snapshot-")) return "done" as const;
          most = Math.max(most, ++writing);
          await cluster.sleep(100 - 10 * writing);
          writing--;
          return "done" as const;
        };
        const file = await backUp(member);
        expect(most).toBe(snapshotDiskChunks);
        await using inspection = await member.inspect();
        await uploadSnapshot(inspection, member.group.id, file);
        expect((await member.notes()).join() === notes.join()).toBe(true);
      }),
  );

  test("is sent while it is copied, and fails if the rest of the copy does", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      await write(
        member,
        numbered(10).map((note) => note.padEnd(250_000)),
      );
      const rest = Promise.withResolvers<"done">();
      let writes = 0;
      member.onCall = ({ kind, file }) =>
        kind === "write" && file?.startsWith("snapshot-") && ++writes > snapshotDiskChunks
          ? rest.promise
          : "done";
      await using inspection = await member.inspect();
      const download = async (): Promise<void> => {
        for await (const part of downloadSnapshot(inspection, member.group.id))
          if (part.byteLength > 200_000) rest.reject(new Error("the disk has gone"));
      };
      await expect(download()).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    }),
  );

  test("does not count against the limit on requests", { tags: "slow" }, () =>
    inCluster(
      async (cluster) => {
        const member = at(await startNotes(cluster, 1), 0);
        const notes = numbered(3);
        await write(member, notes);
        await using inspection = await member.inspect();
        const useUp = async (): Promise<void> => {
          for (let count = 0; count < 100; count++) await inspection.read(GroupsSection);
        };
        await useUp();
        const file = await collect(downloadSnapshot(inspection, member.group.id));
        await cluster.sleep(2_000);
        await useUp();
        await uploadSnapshot(inspection, member.group.id, file);
        expect(await member.notes()).toEqual(notes);
      },
      { latencyMs: [0, 0] },
    ),
  );

  test("that the machine takes for damage is refused, and harms nothing", () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      await write(member, ["saved"]);
      const file = await backUp(member);
      await write(member, ["later"]);
      await using inspection = await member.inspect();
      member.nextFault = new MosaikError("STORAGE_FAILED", "bad page", { detail: "corrupt" });
      await expect(uploadSnapshot(inspection, member.group.id, file)).rejects.toThrow("bad page");
      await cluster.sleep(100);
      expect(await member.notes()).toEqual(["saved", "later"]);
      expect(member.files("s")).toEqual(["state-1"]);
    }));

  test("leaves no files behind if its download or its upload is abandoned", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      await write(member, numbered(3));
      const file = await backUp(member);
      await using inspection = await member.inspect();
      await downloadSnapshot(inspection, member.group.id).next();
      const damaged = [...file.slice(0, -1), at(file, 1)];
      await expect(uploadSnapshot(inspection, member.group.id, damaged)).rejects.toMatchObject({
        code: "CORRUPT_DATA",
      });
      await cluster.sleep(1_000);
      expect(member.files("s")).toHaveLength(2); // the download may still continue
      await cluster.sleep(diagnosticsLimits.transferIdleMs);
      expect(member.files("s")).toEqual(["state-1"]);
    }),
  );
});
