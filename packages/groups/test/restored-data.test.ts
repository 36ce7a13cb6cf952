import { describe, expect, inject, it } from "vitest";
import type { GroupTuning } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, type CounterGroup, inCluster, leaderOf, type Node } from "./cluster.ts";

/** Members of a group of three, each with a disk and the key of its node. */
class Members {
  readonly cluster: Cluster;
  readonly disks: MemoryDisk[] = [];
  readonly keys: Uint8Array[] = [];
  readonly nodes: Node[] = [];
  readonly handles: CounterGroup[] = [];

  readonly #tuning: GroupTuning;

  readonly #founders: number | undefined;

  /** By default, `founders` is the number of members. */
  constructor(cluster: Cluster, tuning: GroupTuning = {}, founders?: number) {
    this.#founders = founders;
    this.cluster = cluster;
    this.#tuning = tuning;
  }

  async begin(count = 3): Promise<void> {
    this.nodes.push(...(await this.cluster.nodes(count)));
    for (const node of this.nodes) {
      this.disks.push(new MemoryDisk());
      this.keys.push(this.cluster.keyOf(node));
    }
    const joins = this.nodes.map((node, place) => this.#join(node, place));
    this.handles.push(...(await Promise.all(joins)));
    await this.settled();
  }

  kill(place: number): void {
    this.cluster.kill(at(this.nodes, place));
    at(this.disks, place).kill();
  }

  /** Starts a member again. Without seeds, only its data keeps it from bootstrapping the group again. */
  async start(place: number, seeds?: readonly string[]): Promise<void> {
    const secretKey = at(this.keys, place);
    const node = await this.cluster.node({ secretKey, ...(seeds && { seeds }) });
    this.nodes[place] = node;
    this.handles[place] = await this.#join(node, place);
  }

  /** Executes a number of commands, each at another member. */
  async write(count: number): Promise<void> {
    for (let one = 0; one < count; one++) await at(this.handles, one % 3).execute("add", 1);
  }

  async settled(): Promise<void> {
    const isSettled = (): boolean => this.handles.every(({ status }) => status.value.settled);
    await this.cluster.until(isSettled, 60_000);
  }

  /**
   * Waits until the other members have a leader. Call it before a restored member starts again, because a member that is
   * back in time for the election may keep its data instead of giving it up (R19).
   */
  async electedWithout(place: number): Promise<void> {
    await at(this.handles, (place + 1) % 3).execute("add", 0);
  }

  async totals(): Promise<number[]> {
    const asked = this.handles.map((one) =>
      one.query("total", undefined, { consistency: "strong" }),
    );
    return (await Promise.all(asked)).map(({ value }) => value);
  }

  #join(node: Node, place: number): Promise<CounterGroup> {
    const storage = memoryStorage({ disk: at(this.disks, place) });
    return this.cluster.join(node, {
      storage,
      founders: this.#founders ?? this.nodes.length,
      tuning: this.#tuning,
    });
  }
}

it("a member that starts again is online once it has what was acknowledged before", () =>
  inCluster(async (cluster) => {
    const members = new Members(cluster);
    await members.begin();
    await members.write(3);
    const place = (members.handles.indexOf(leaderOf(members.handles)) + 1) % 3;
    members.kill(place);
    await at(members.handles, (place + 1) % 3).execute("add", 10);
    await members.start(place);
    const again = at(members.handles, place);
    await again.when.online();
    expect(await again.query("total")).toMatchObject({ value: 13 });
  }));

it("a follower that restarts with its data is settled, although nothing is written", () =>
  inCluster(async (cluster) => {
    const members = new Members(cluster);
    await members.begin();
    await members.write(3);
    const place = (members.handles.indexOf(leaderOf(members.handles)) + 1) % 3;
    members.kill(place);
    await members.start(place);
    await members.settled();
  }));

describe("a member whose folder was restored to an older state", () => {
  it.each([1, 2, 3, 4, 5])(
    "comes back as a new member, and nothing is lost (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const members = new Members(cluster);
          await members.begin();
          await members.write(10);
          const place = members.handles.indexOf(leaderOf(members.handles));
          const backup = at(members.disks, place).fork();
          await members.write(30);
          const before = at(members.handles, place).me;
          members.kill(place);
          await members.electedWithout(place);
          at(members.disks, place).restore(backup);
          await members.start(place);
          await members.settled();
          expect(at(members.handles, place).status.value.members).toHaveLength(3);
          expect(at(members.handles, place).me).not.toBe(before);
          expect(await members.totals()).toEqual([40, 40, 40]);
        },
        { seed },
      ),
  );

  it("loses nothing if it was the leader and is back at once", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin();
      const place = members.handles.indexOf(leaderOf(members.handles));
      const backup = at(members.disks, place).fork();
      await members.write(30);
      members.kill(place);
      at(members.disks, place).restore(backup);
      await members.start(place);
      await members.settled();
      expect(await members.totals()).toEqual([30, 30, 30]);
    }),
  );

  it("has no vote while the leader is away, so that no command is lost", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin();
      await members.write(3);
      const backup = at(members.disks, 1).fork();
      members.kill(2); // only the first two members get the following commands
      await cluster.until(() =>
        members.handles.slice(0, 2).some(({ status }) => status.value.online),
      );
      for (let count = 0; count < 20; count++) await at(members.handles, 0).execute("add", 1);
      members.kill(0);
      members.kill(1);
      at(members.disks, 1).restore(backup);
      await members.start(1);
      await members.start(2);
      await cluster.sleep(20_000);
      const { online, reason } = at(members.handles, 1).status.value;
      expect({ online, reason }).toEqual({
        online: false,
        reason:
          "its data was copied or restored, or its key was used twice: waiting for a leader or for all voters",
      });
      await members.start(0);
      await members.settled();
      expect(await members.totals()).toEqual([23, 23, 23]);
    }),
  );

  it(
    "never begins the group again after it has given its data up, also after another restart",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const members = new Members(cluster, {}, 1);
        await members.begin();
        await members.write(3);
        const backup = at(members.disks, 0).fork();
        await members.write(9);
        members.kill(0);
        await members.electedWithout(0);
        at(members.disks, 0).restore(backup);
        await members.start(0);
        const { id } = at(members.handles, 0);
        const hasGivenUp = (): boolean => at(members.handles, 0).status.value.committed === 0;
        await cluster.until(hasGivenUp, 20_000);
        for (const place of [0, 1, 2]) members.kill(place);
        await members.start(0, []);
        await cluster.sleep(30_000);
        expect(at(members.handles, 0).id).toBe(id);
        expect(at(members.handles, 0).status.value.online).toBe(false);
        await members.start(1);
        await members.start(2);
        await members.settled();
        expect(await members.totals()).toEqual([12, 12, 12]);
      }),
  );

  it(
    "is found by its leader, also if the files look like the original ones",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const members = new Members(cluster);
        await members.begin();
        await members.write(3);
        const leads = members.handles.indexOf(leaderOf(members.handles));
        const place = (leads + 1) % 3;
        const backup = at(members.disks, place).fork(); // a snapshot of the machine
        await members.write(30);
        members.kill(place);
        backup.kill();
        members.disks[place] = backup;
        await members.start(place);
        await members.settled();
        expect(await members.totals()).toEqual([33, 33, 33]);
      }),
  );
});

it(
  "a group whose folders were all restored or moved goes on with the longest log",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin();
      await members.write(5);
      const [old] = [at(members.disks, 0).fork()];
      await members.write(9);
      for (const place of [0, 1, 2]) {
        members.kill(place);
        at(members.disks, place).restore(place === 0 ? old : at(members.disks, place).fork());
      }
      await Promise.all([0, 1, 2].map((place) => members.start(place)));
      await members.settled();
      expect(await members.totals()).toEqual([14, 14, 14]);
      for (const place of [0, 1, 2]) members.kill(place);
      await Promise.all([0, 1].map((place) => members.start(place))); // their folders have been accepted, and no longer count as copies
      await cluster.until(() => at(members.handles, 0).status.value.online, 20_000);
    }),
);

it("a group of one goes on after its folder was moved", () =>
  inCluster(async (cluster) => {
    const members = new Members(cluster);
    await members.begin(1);
    await at(members.handles, 0).execute("add", 4);
    members.kill(0);
    at(members.disks, 0).restore(at(members.disks, 0).fork());
    await members.start(0);
    await members.settled();
    expect(await members.totals()).toEqual([4]);
  }));

describe("a member whose log is damaged", () => {
  /** Damages a byte in the middle of the first segment. */
  const damage = (members: Members, place: number): void => {
    const disk = at(members.disks, place);
    const { id } = at(members.handles, place);
    const [segment] = disk.files(id).filter(({ name }) => name.startsWith("log-"));
    if (segment === undefined) throw new Error("there is no log");
    disk.flip(id, segment.name, Math.floor(segment.bytes / 3));
  };

  it("archives it, and gets the data from the others", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin();
      await members.write(30);
      members.kill(1);
      damage(members, 1);
      await members.start(1);
      await members.settled();
      expect(await members.totals()).toEqual([30, 30, 30]);
      expect(at(members.handles, 0).status.value.members).toHaveLength(3);
    }),
  );

  it("also finds a damaged snapshot, and gets another one", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const tuning = { snapshotEntries: 20, snapshotTrailing: 2 };
      const members = new Members(cluster, tuning);
      await members.begin();
      await members.write(60);
      members.kill(1);
      const { id } = at(members.handles, 1);
      const disk = at(members.disks, 1);
      const [file] = disk.files(id).filter(({ name }) => name.startsWith("snapshot-"));
      disk.flip(id, file?.name ?? "", 20);
      await members.start(1);
      await members.settled();
      expect(await members.totals()).toEqual([60, 60, 60]);
    }),
  );

  it("never begins the group again without its data, also after another restart", () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin(1);
      for (let count = 0; count < 30; count++) await at(members.handles, 0).execute("add", 1);
      members.kill(0);
      damage(members, 0);
      for (let restart = 0; restart < 2; restart++) {
        await members.start(0, []);
        await cluster.sleep(30_000);
        expect(at(members.handles, 0).status.value).toMatchObject({
          instance: "",
          reason: "its former data was set aside: waiting for a member that has the data",
        });
        members.kill(0);
      }
    }));

  it("never begins the group again if it ends between archiving its log and writing the new one", () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin(1);
      for (let count = 0; count < 30; count++) await at(members.handles, 0).execute("add", 1);
      members.kill(0);
      damage(members, 0);
      const disk = at(members.disks, 0);
      members.disks[0] = disk.share({ onCall: ({ kind }) => (kind === "write" ? "full" : "done") });
      await expect(members.start(0, [])).rejects.toMatchObject({ detail: "full" });
      members.kill(0);
      members.disks[0] = disk;
      await members.start(0, []);
      await cluster.sleep(5_000);
      expect(at(members.handles, 0).status.value).toMatchObject({
        instance: "",
        reason: "its former data was set aside: waiting for a member that has the data",
      });
    }));
});

describe("a member whose folder is removed while it runs", () => {
  it("gets the data from the others", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster, {}, 1);
      await members.begin();
      await members.write(9);
      at(members.disks, 0).restore(new MemoryDisk());
      await expect(at(members.handles, 0).execute("add", 0)).rejects.toThrow("the storage failed");
      await members.settled();
      await members.write(9);
      await members.settled();
      expect(await members.totals()).toEqual([18, 18, 18]);
    }),
  );

  it("never begins the group again without its data", () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster);
      await members.begin(1);
      await at(members.handles, 0).execute("add", 1);
      at(members.disks, 0).restore(new MemoryDisk());
      await expect(at(members.handles, 0).execute("add", 1)).rejects.toThrow("the storage failed");
      await cluster.sleep(30_000);
      expect(at(members.handles, 0).status.value).toMatchObject({
        instance: "",
        reason: "its former data was set aside: waiting for a member that has the data",
      });
    }));
});

describe("a cloned machine", () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8].slice(0, inject("seedsMax")))(
    "is one member: one of the two stops until the other is gone (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const members = new Members(cluster);
          await members.begin();
          await members.write(10);
          const disk = new MemoryDisk();
          disk.restore(at(members.disks, 2));
          const node = await cluster.node({ secretKey: at(members.keys, 2) });
          const clone = await cluster.join(node, { storage: memoryStorage({ disk }), founders: 3 });
          const twins = [at(members.handles, 2), clone];
          const isHalted = ({ status }: CounterGroup) => status.value.state === "halted";
          await cluster.until(() => twins.some(isHalted), 60_000);
          await cluster.sleep(30_000);
          expect(twins.filter(isHalted)).toHaveLength(1);
          expect(twins.find(isHalted)?.status.value.reason).toContain(
            "another node with the secret key",
          );
          for (let count = 0; count < 10; count++) await at(members.handles, 0).execute("add", 1);
          await node.close();
          await cluster.within(
            200_000,
            Promise.all(members.handles.map(({ when }) => when.settled())),
          );
          expect(await members.totals()).toEqual([20, 20, 20]);
        },
        { seed },
      ),
  );
});

describe("another node with the key of a member, while a third member is away", () => {
  /** Runs the other node until the member has noticed it. */
  async function meet(members: Members, joins: boolean): Promise<void> {
    const { cluster } = members;
    members.kill(2);
    const node = await cluster.node({ secretKey: at(members.keys, 1) });
    if (joins) await cluster.join(node, { storage: memoryStorage(), founders: 3 });
    const { duplicate } = at(members.nodes, 1).discovery;
    await cluster.until(() => duplicate.value !== undefined, 30_000);
    await cluster.sleep(1_000);
    await node.close();
  }

  it("does not stop the group if it has never joined it", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const members = new Members(cluster, { minVoters: 3 });
      await members.begin();
      await meet(members, false);
      expect(await at(members.handles, 1).execute("add", 1)).toBe(1);
    }),
  );

  it(
    "makes the member wait for all voters if it has joined, even after a restart",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const members = new Members(cluster, { minVoters: 3 });
        await members.begin();
        await members.write(3);
        await meet(members, true);
        members.kill(1);
        await members.start(1);
        await cluster.sleep(10_000);
        expect(at(members.handles, 1).status.value).toMatchObject({
          online: false,
          reason: expect.stringContaining("its key was used twice"),
        });
        await members.start(2);
        await members.settled();
        expect(await members.totals()).toEqual([3, 3, 3]);
      }),
  );
});
