import { discovery } from "@mosaik/discovery";
import { defineProtocol } from "@mosaik/transport";
import { expect, it } from "vitest";
import { groups, lanTimings } from "../src/index.ts";
import { groupsSpeaking } from "../src/service.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { GroupProtocol } from "../src/wire.ts";
import { at, type Cluster, type CounterGroup, inCluster, logInto, type Node } from "./cluster.ts";

/** The service of a made-up later release, which speaks the versions from `oldest` to `version`. */
function groupsOf(version: number, oldest: number): ReturnType<typeof groups> {
  const { message, maxDataBytes, reasons } = GroupProtocol;
  return groupsSpeaking(
    defineProtocol("groups", { version, oldest, message, maxDataBytes, reasons }),
  );
}

/** The service of the next release. It speaks version 2, and version 1 for members that are not upgraded yet. */
const nextGroups = () => groupsOf(2, 1);

const refused = "a member's version is incompatible with its group, so it stays offline";

/** The pauses between writes of any member, one each 10 ms. */
class Pauses {
  longestMs = 0;

  constructor(cluster: Cluster, members: () => readonly CounterGroup[]) {
    const clock = cluster.world.clock();
    let lastMs = clock.monotonic();
    const write = (): void => {
      for (const member of members()) {
        const written = member.execute("add", 0).then(() => {
          const now = clock.monotonic();
          this.longestMs = Math.max(this.longestMs, now - lastMs);
          lastMs = now;
        });
        written.catch(() => {}); // the member is being stopped
      }
      clock.after(10, write);
    };
    write();
  }
}

it(
  "new features wait for the last member to be upgraded; if it goes back, it is told what to do",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const storage = memoryStorage();
      const secretKey = new Uint8Array(32).fill(7);
      const startLast = async (service: ReturnType<typeof groups>) => {
        const services = { discovery: discovery(), groups: service };
        const node = await cluster.start(services, { secretKey, seededWith: "all" });
        return { node, member: await cluster.join(node, { storage, founders: 3 }) };
      };
      const lines: string[] = [];
      const next = () => ({ discovery: discovery(), groups: nextGroups() });
      const nodes = [
        await cluster.start(next(), { log: logInto(lines), seededWith: "all" }),
        await cluster.start(next(), { seededWith: "all" }),
      ];
      const others = await Promise.all(nodes.map((node) => cluster.join(node, { founders: 3 })));
      const versions = (): number[] => others.map(({ status }) => status.value.version);

      const former = await startLast(groups());
      await cluster.until(() => others.every(({ status }) => status.value.settled), 60_000);
      expect(await former.member.execute("add", 1)).toBe(1);
      await cluster.sleep(10_000);
      expect(versions()).toEqual([1, 1]);

      await former.node.close();
      const upgraded = await startLast(nextGroups());
      await cluster.until(() => versions().every((version) => version === 2), 60_000);

      await upgraded.node.close();
      const { status } = (await startLast(groups())).member;
      await cluster.until(() => status.value.alarms.length > 0, 60_000);
      expect(status.value.online).toBe(false);
      expect(at(status.value.alarms, 0).reason).toBe(
        "the group uses version 2 of its protocol, and this member knows 1: install the release of the others",
      );
      expect(await at(others, 0).execute("add", 1)).toBe(2);
      await cluster.sleep(30_000);
      expect(lines.filter((line) => line === refused)).toHaveLength(1);
    }),
);

it(
  "a member of a much later release, without a common protocol, is named by the others",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const lines: string[] = [];
      const services = { discovery: discovery(), groups: groupsOf(3, 2) };
      const later = await cluster.start(services, { seededWith: "all" });
      const node = await cluster.node({ log: logInto(lines) });
      const members = [later, node].map((each) => cluster.join(each, { founders: 2 }));
      const [, member] = await Promise.all(members);
      await cluster.sleep(60_000);
      expect(member?.status.value.reason).toBe(
        `${later.peer} may be in the group already, and has not answered yet`,
      );
      expect(lines.filter((line) => line === refused)).toHaveLength(1);
    }),
);

it("a member whose node takes long to close is not called incompatible", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const lines: string[] = [];
    // This service closes after the groups, so the node still accepts connections when they have ended.
    const slow = { dependencies: [], create: () => ({ close: () => cluster.sleep(30_000) }) };
    const services = { discovery: discovery(), slow, groups: groups() };
    const closing = await cluster.start(services, { seededWith: "all" });
    const nodes: Node[] = [closing];
    while (nodes.length < 3) nodes.push(await cluster.node({ log: logInto(lines) }));
    const members = await Promise.all(nodes.map((node) => cluster.join(node, { founders: 3 })));
    await cluster.until(() => members.every(({ status }) => status.value.settled), 60_000);
    await closing.close();
    expect(lines).not.toContain(refused);
  }),
);

it(
  "a group is upgraded member by member, with one step back, and keeps working",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const storages = [1, 2, 3].map(() => memoryStorage({ disk: new MemoryDisk() }));
      const start = async (place: number, service: ReturnType<typeof groups>) => {
        const services = { discovery: discovery(), groups: service };
        const secretKey = new Uint8Array(32).fill(place + 1);
        const node = await cluster.start(services, { secretKey, seededWith: "all" });
        return {
          node,
          member: await cluster.join(node, { storage: at(storages, place), founders: 3 }),
        };
      };
      const all: Awaited<ReturnType<typeof start>>[] = [];
      for (const place of [0, 1, 2]) all.push(await start(place, groups()));
      const statuses = () => all.map(({ member }) => member.status.value);
      const settled = () => cluster.until(() => statuses().every((one) => one.settled), 20_000);
      await settled();
      await cluster.until(() => statuses().every(({ version }) => version === 1));
      let total = 0;
      const pauses = new Pauses(cluster, () => all.map(({ member }) => member));
      const steps = [
        [0, nextGroups],
        [1, nextGroups],
        [1, groups],
        [1, nextGroups],
        [2, nextGroups],
      ] as const;
      for (const [place, release] of steps) {
        await at(all, place).node.close();
        // A member that is away may come back with the same release, so it holds the level back too.
        await cluster.sleep(1_000);
        expect(statuses().map(({ version }) => version)).toEqual([1, 1, 1]);
        all[place] = await start(place, release());
        await settled();
        for (const { member } of all) expect(await member.execute("add", 1)).toBe(++total);
      }
      await cluster.until(() => statuses().every(({ version }) => version === 2));
      await cluster.sleep(1_000);
      expect(pauses.longestMs).toBeLessThan(lanTimings.maxElectionMs);
    }),
);

it("a log at a later feature level is refused, and is complete when its release is back", () =>
  inCluster(async (cluster) => {
    const storage = memoryStorage({ disk: new MemoryDisk() });
    const secretKey = new Uint8Array(32).fill(7);
    const start = (service: ReturnType<typeof groups>) =>
      cluster.start({ discovery: discovery(), groups: service }, { secretKey });
    const upgraded = await start(nextGroups());
    const member = await cluster.join(upgraded, { storage });
    await member.execute("add", 1);
    await cluster.until(() => member.status.value.version === 2);
    await upgraded.close();

    const downgraded = await start(groups());
    await expect(cluster.join(downgraded, { storage })).rejects.toMatchObject({
      code: "INCOMPATIBLE",
      message:
        "the log is of feature level 2, and this release knows 1: install the release that wrote it, or a later one",
    });
    await downgraded.close();

    const again = await cluster.join(await start(nextGroups()), { storage });
    expect(await again.execute("add", 1)).toBe(2);
  }));
