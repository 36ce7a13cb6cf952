import { systemSha256 } from "@mosaik/primitives/system";
import { expect, test } from "vitest";
import { snapshotOfStopped } from "../src/backup/stopped-member.ts";
import { downloadSnapshot, readSnapshot, uploadSnapshot } from "../src/index.ts";
import { RecoverAction } from "../src/internal.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, inCluster, peersOf } from "./cluster.ts";
import {
  type NotesMember,
  numbered,
  startNotes,
  whenSettled,
  write,
} from "./persistent-members.ts";

const isHalted = ({ group, isKilled }: NotesMember): boolean =>
  !isKilled && group.status.value.haltedBy === "entry";

/** Writes a note that kills the victims, and restarts them as a supervisor would, until enough have halted. */
async function poison(
  cluster: Cluster,
  victims: readonly NotesMember[],
  halts: number,
  author = at(victims, 0),
) {
  for (const victim of victims) victim.fatalNote = "fatal";
  author.group.execute("add", "fatal").catch(() => {});
  const isOver = () => victims.filter(isHalted).length >= halts;
  for (let restarts = 0; restarts < 20; restarts++) {
    await cluster.until(() => isOver() || victims.some(({ isKilled }) => isKilled), 20_000);
    const dead = victims.find(({ isKilled }) => isKilled);
    if (dead === undefined) return restarts;
    await dead.start();
  }
  throw new Error("the members keep dying");
}

async function notesInFolder({ network, group, disk, machine }: NotesMember) {
  const opening = {
    group: group.id,
    peer: at(peersOf([group]), 0),
    signature: machine["~raw"].signature,
    freshIncarnation: "new",
  };
  const file = snapshotOfStopped({
    group: group.id,
    definition: machine["~raw"],
    openLog: () => memoryStorage({ disk }).open(opening),
    clock: network.world.clock(),
    hash: systemSha256,
  });
  return (await readSnapshot(machine, file)).query("all");
}

test("a member halts before an entry that keeps killing it, and tries it again after a shutdown", () =>
  inCluster(async (cluster) => {
    const member = at(await startNotes(cluster, 1), 0);
    await write(member, ["kept"]);
    const position = member.group.status.value.applied + 1;
    expect(await poison(cluster, [member], 1)).toBe(4);
    const named = `entry ${position} of the log, which peer ${member.group.me.slice(0, 16)} wrote`;
    expect(member.group.status.value.reason).toContain(named);
    expect(member.lines.join()).toContain(named);
    await expect(member.group.execute("add", "more")).rejects.toMatchObject({ code: "HALTED" });
    await expect(member.notes()).rejects.toThrow(named);
    expect(await member.notes("weak")).toEqual(["kept"]);
    const recovering = (await member.inspect()).act(RecoverAction, { group: member.group.id });
    await expect(recovering).rejects.toThrow(named);

    member.fatalNote = undefined;
    member.kill();
    await member.start();
    await cluster.until(() => isHalted(member));
    await member.stop();
    expect(await notesInFolder(member)).toEqual(["kept"]);
    await member.start();
    expect(await member.notes()).toEqual(["kept", "fatal"]);
  }));

test.each([1, 2, 3])(
  "all members follow when a halted one restores its own state (seed %i)",
  { tags: "slow" },
  (seed) =>
    inCluster(
      async (cluster) => {
        const members = await startNotes(cluster, 3);
        await write(at(members, 0), ["kept"]);
        await poison(cluster, members, 2);
        const halted = at(members.filter(isHalted), 0);
        const [client, { id }] = [await halted.inspect(), halted.group];
        await uploadSnapshot(client, id, downloadSnapshot(client, id));
        await whenSettled(cluster, members);
        await write(halted, ["later"]);
        for (const member of members) expect(await member.notes()).toEqual(["kept", "later"]);
      },
      { seed },
    ),
);

test("a majority that survives an entry goes on without the halted member", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const members = await startNotes(cluster, 3);
    const leader = members.filter(({ group }) => group.status.value.role === "leader");
    const other = at(
      members.filter((member) => !leader.includes(member)),
      0,
    );
    await poison(cluster, leader, 1, other);
    await write(other, ["later"]);
    expect(await other.notes()).toEqual(["fatal", "later"]);
    expect(await at(leader, 0).notes("weak")).toEqual([]);
  }),
);

test(
  "the others count a halted voter as absent, and one of them can continue the log",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const members = await startNotes(cluster, 3);
      const [halted, lost, survivor] = [at(members, 0), at(members, 1), at(members, 2)];
      await poison(cluster, [halted], 1, survivor);
      const { status, id } = survivor.group;
      const present = () => status.value.members.filter(({ bonded }) => bonded).length;
      await cluster.until(() => status.value.bonds.length === 2 && present() === 2);
      expect(status.value.settled).toBe(false);

      await write(survivor, ["later"]);
      halted.fatalNote = undefined;
      lost.kill();
      await cluster.until(() => status.value.leader === undefined);
      await (await survivor.inspect()).act(RecoverAction, { group: id });
      await whenSettled(cluster, [halted, survivor]);
      expect(await halted.notes()).toEqual(["fatal", "later"]);
    }),
);

test("kills that hit another entry of each replay halt nothing", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const member = at(await startNotes(cluster, 1), 0);
    await write(member, numbered(5));
    member.kill();
    for (const note of ["1", "3", "1", "2", "1"]) {
      member.fatalNote = note;
      await member.start();
      await cluster.until(() => member.isKilled);
    }
    member.fatalNote = undefined;
    await member.start();
    expect(await member.notes()).toEqual(numbered(5));
  }),
);

test(
  "a death within a block counts against no entry, and the fatal entry of a long log is found",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const member = at(await startNotes(cluster, 1), 0);
      for (const note of numbered(300)) await member.group.execute("add", note);
      member.kill();
      for (const note of ["298", "299", "20", "20", "20"]) {
        member.fatalNote = note;
        await member.start();
        await cluster.until(() => member.isKilled);
      }
      await member.start();
      await cluster.until(() => isHalted(member));
      expect(await member.notes("weak")).toEqual(numbered(20));
    }),
);

test("a member that has finished replaying its log writes no crash note", () =>
  inCluster(async (cluster) => {
    const member = at(await startNotes(cluster, 1), 0);
    member.disk.truncate(member.group.id, "applying", 0);
    await write(member, numbered(5));
    expect(member.disk.files(member.group.id)).toContainEqual({ name: "applying", bytes: 0 });
  }));

test.each([false, true])(
  "the folder of a killed member yields every acknowledged command (in memory: %s)",
  (isInMemory) =>
    inCluster(async (cluster) => {
      const member = at(
        await startNotes(cluster, 1, { isInMemory, tuning: { snapshotEntries: 8 } }),
        0,
      );
      await write(member, numbered(20));
      member.kill();
      expect(await notesInFolder(member)).toEqual(numbered(20));
      // A persistent machine finds a snapshot here if the machine was in memory before.
      member.options = {};
      expect(await notesInFolder(member)).toEqual(numbered(20));
      await member.start();
      expect(await member.notes()).toEqual(numbered(20));
    }),
);
