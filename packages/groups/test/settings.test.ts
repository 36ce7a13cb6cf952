import { describe, expect, it } from "vitest";
import { type GroupSettings, groupTimings, lanTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, type CounterGroup, followersOf, inCluster, logInto } from "./cluster.ts";

const lan = { ...lanTimings, minVoters: 2, maxVoters: 3 };

const settingsOf = ({ status }: CounterGroup): GroupSettings | undefined => status.value.settings;
const votersOf = ({ status }: CounterGroup): number =>
  status.value.members.filter(({ voting }) => voting).length;

/** Waits until all members have agreed on settings. */
async function agreed(cluster: Cluster, members: readonly CounterGroup[]): Promise<void> {
  await cluster.until(() => members.every((member) => settingsOf(member) !== undefined), 20_000);
}

describe("the settings of a group", () => {
  it("are those of its members, and replace the options of one that joins with others", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      await agreed(cluster, members);
      const lines: string[] = [];
      const node = await cluster.node({ log: logInto(lines) });
      const other = await cluster.join(node, {
        timings: groupTimings,
        tuning: { minVoters: 3 },
        founders: 5,
      });
      await cluster.within(20_000, Promise.resolve(other.when.online()));
      expect(other.id).toBe(at(members, 0).id);
      expect(new Set([other, ...members].map(({ status }) => status.value.instance)).size).toBe(1);
      expect([other, ...members].map(settingsOf)).toEqual([lan, lan, lan, lan]);
      expect(await other.execute("add", 1)).toBe(1);
      expect(lines.filter((line) => line.includes("settings"))).toEqual([
        "the settings of the group replace options of this member: heartbeatMs 50, not 500; " +
          "minElectionMs 300, not 2000; maxElectionMs 450, not 2500; bootstrapDelayMs 500, not 3000; " +
          "demoteAfterMs 3000, not 10000; promoteAfterMs 300, not 1000; minVoters 2, not 3; " +
          "maxVoters 3, not 5",
      ]);
    }));

  it.each([1, 2, 3, 4])(
    "are the same everywhere if the founders have different options (seed %i)",
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes = await cluster.nodes(3);
          const timings = [lanTimings, groupTimings, { ...lanTimings, heartbeatMs: 100 }];
          const members = await Promise.all(
            nodes.map((node, index) =>
              cluster.join(node, {
                storage: memoryStorage({ disk: new MemoryDisk() }),
                founders: 3,
                timings: at(timings, index),
                tuning: { minVoters: index + 1 },
              }),
            ),
          );
          await agreed(cluster, members);
          expect(new Set(members.map(({ status }) => status.value.instance)).size).toBe(1);
          expect(new Set(members.map((member) => JSON.stringify(settingsOf(member)))).size).toBe(1);
        },
        { seed },
      ),
  );

  it(
    "are changed by any member for all, and a failover then takes the new time",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { nodes, members } = await cluster.group(3, { timings: groupTimings });
        await agreed(cluster, members);
        await at(followersOf(members), 0).configure(lanTimings);
        await cluster.until(() =>
          members.every((member) => settingsOf(member)?.heartbeatMs === lanTimings.heartbeatMs),
        );
        const { term } = at(members, 0).status.value;
        await cluster.sleep(10_000);
        expect(at(members, 0).status.value.term).toBe(term); // no election because of the change

        const leader = members.findIndex(({ status }) => status.value.role === "leader");
        cluster.memory.stall(at(nodes, leader).peer, at(nodes, (leader + 1) % 3).peer);
        cluster.memory.stall(at(nodes, leader).peer, at(nodes, (leader + 2) % 3).peer);
        const others = members.filter((_, index) => index !== leader);
        const isLed = ({ status: { value } }: CounterGroup): boolean =>
          value.term > term && value.online;
        await cluster.until(() => others.some(isLed), 4 * lanTimings.maxElectionMs);
      }),
  );

  it("stay when all members restart with other options, which find their logs", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      const storages = nodes.map(() => memoryStorage({ disk: new MemoryDisk() }));
      const join = (options: object): Promise<CounterGroup[]> =>
        Promise.all(
          nodes.map((node, index) =>
            cluster.join(node, { storage: at(storages, index), founders: 3, ...options }),
          ),
        );
      const members = await join({});
      await agreed(cluster, members);
      await at(members, 0).configure({ minVoters: 3, promoteAfterMs: 400 });
      expect(await at(members, 1).execute("add", 5)).toBe(5);
      await Promise.all(members.map((member) => member.close()));

      const again = await join({ timings: groupTimings });
      expect(again.map(settingsOf)).toEqual(
        again.map(() => ({ ...lan, minVoters: 3, promoteAfterMs: 400 })),
      );
      await cluster.until(() => again.every(({ status }) => status.value.online), 20_000);
      expect(await at(again, 2).execute("add", 1)).toBe(6);
    }));

  it("say how many members vote: spares get a vote, and lose it again", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(5, { founders: 3 });
      await agreed(cluster, members);
      const [first] = members as [CounterGroup];
      await cluster.until(() => votersOf(first) === 3);
      await first.configure({ maxVoters: 5 });
      await cluster.until(() => votersOf(first) === 5, 10_000);
      await first.configure({ maxVoters: 3 });
      await cluster.until(() => votersOf(first) === 3, 10_000);
      await cluster.until(() => members.every(({ status }) => status.value.settled), 10_000);
    }),
  );

  it("are refused where a group cannot work with them", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(1);
      const [member] = members as [CounterGroup];
      await expect(member.configure({ heartbeatMs: 200 })).rejects.toThrow(
        "minElectionMs must be at least 3 heartbeats and below maxElectionMs: heartbeatMs, " +
          "minElectionMs and maxElectionMs are 200, 300 and 450",
      );
      await expect(member.configure({ minVoters: 4 })).rejects.toThrow(
        "minVoters and maxVoters must be from 1 to 7, minVoters the lower one: they are 4 and 3",
      );
      await expect(member.configure({ demoteAfterMs: 0.5 })).rejects.toThrow(
        "demoteAfterMs is 0.5: expected whole milliseconds, at most a day",
      );
      await member.configure({ maxVoters: 5, minVoters: 4 });
      expect(settingsOf(member)).toEqual({ ...lan, maxVoters: 5, minVoters: 4 });
    }));

  it("can be changed after two members asked for settings that do not fit each other", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      await agreed(cluster, members);
      const [first, second] = members as [CounterGroup, CounterGroup];
      const asked = [
        first.configure({ heartbeatMs: 90 }),
        second.configure({ minElectionMs: 200 }),
      ];
      const outcomes = await cluster.within(60_000, Promise.allSettled(asked));
      expect(outcomes.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
      await cluster.within(10_000, first.configure({ maxVoters: 5 }));
      expect(settingsOf(first)?.maxVoters).toBe(5);
    }));

  it("are not changed without a leader", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(2);
      await agreed(cluster, members);
      cluster.kill(at(nodes, 1));
      await expect(at(members, 0).configure({ promoteAfterMs: 400 })).rejects.toMatchObject({
        code: "TIMEOUT",
        detail: "settings",
        message: "the settings of the group were not changed: it has no leader",
      });
    }));
});
