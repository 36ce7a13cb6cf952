import type { MosaikError } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import {
  type ClientOperation,
  checkLinearizable,
  type RegisterInput,
  registerModel,
} from "@mosaik/testing";
import { describe, expect, inject, it } from "vitest";
import { z } from "zod";
import { defineCustomMachine, type LogStorage, lanTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import {
  at,
  type Cluster,
  type CounterGroup,
  followersOf,
  inCluster,
  leaderOf,
  type Node,
  nodeOf,
  ownEntry,
  testKey,
} from "./cluster.ts";

describe("a storage that fails", () => {
  it("stops its member with an alarm, and the others continue; so does the member once it works", () =>
    inCluster(async (cluster) => {
      let isBroken = false;
      const nodes = await cluster.nodes(3);
      const bad = new MemoryDisk({
        onCall: ({ kind }) => (isBroken && kind === "sync" ? "failed" : "done"),
      });
      const members = await Promise.all(
        nodes.map((node, index) =>
          cluster.join(node, {
            founders: 3,
            storage: memoryStorage({ disk: index === 0 ? bad : new MemoryDisk() }),
          }),
        ),
      );
      await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
      const victim = at(members, 0);
      await at(members, 1).execute("add", 1);
      isBroken = true;
      const onItsWay = victim.execute("add", 10).catch((error: MosaikError) => error.code);
      await cluster.until(() => victim.status.value.state === "halted");
      const reason = `the storage failed: the log of group ${victim.id} cannot be read or written (EIO)`;
      expect(victim.status.value).toMatchObject({ online: false, reason, haltedBy: "storage" });
      expect(await onItsWay).toBe("STORAGE_FAILED");
      await expect(victim.execute("add", 1)).rejects.toMatchObject({
        code: "STORAGE_FAILED",
      });
      const rest = members.slice(1);
      await cluster.until(
        () => rest.some(({ status: { value } }) => value.role === "leader"),
        10_000,
      );
      const sum = await at(rest, 0).execute("add", 2);
      expect([3, 13]).toContain(sum);
      isBroken = false;
      await cluster.within(40_000, victim.when.settled());
      expect(await victim.execute("add", 100)).toBe(sum + 100);
    }));

  it("makes the join fail if it cannot be opened, and the join can be repeated", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      let isBroken = true;
      const disk = new MemoryDisk({ onCall: () => (isBroken ? "failed" : "done") });
      const storage = memoryStorage({ disk });
      await expect(cluster.join(node, { storage })).rejects.toMatchObject({
        code: "STORAGE_FAILED",
      });
      isBroken = false;
      const group = await cluster.join(node, { storage });
      await cluster.within(10_000, group.when.isLeader());
    }));
});

describe("a machine that is not deterministic", () => {
  it("is detected, and its member stops; the majority continues", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      let made = 0;
      const Drifting = defineCustomMachine("drifting", {
        create: () => ({ isOff: ++made === 1, snapshot: () => [], restore: () => {} }),
        apply: { echo: ({ isOff }, value: number) => (isOff ? value + 1 : value) },
      });
      const members = await Promise.all(
        nodes.map((node) =>
          node.groups.join(Drifting, {
            key: testKey(),
            participation: "normal",
            storage: memoryStorage(),
            timings: lanTimings,
            founders: 3,
          }),
        ),
      );
      await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
      const sound = at(members, 1);
      for (let count = 0; count < 300; count++) await sound.execute("echo", count);
      await cluster.until(() => at(members, 0).status.value.state === "halted");
      expect(at(members, 0).status.value.reason).toMatch(/the majority disagrees with its results/);
      await cluster.until(() => sound.status.value.online, 10_000);
      expect(await sound.execute("echo", 5)).toBe(5);
    }),
  );
});

describe("two instances of one group", () => {
  /** Two nodes that do not know each other, each with its own instance of the group, and a function that connects them. */
  async function apart(cluster: Cluster, storage: () => LogStorage) {
    const one = await cluster.node();
    const first = await cluster.join(one, { storage: storage() });
    await cluster.within(11_000, first.when.isLeader());
    const other = await cluster.node({ seededWith: "none" });
    const second = await cluster.join(other, { storage: storage() });
    await cluster.within(11_000, second.when.isLeader());
    const meet = (): unknown => other.discovery.addEntry(one.discovery.signedEntry);
    return { first, second, meet };
  }

  it("merge if they are in memory: commands of the younger one are applied once in the older one", () =>
    inCluster(async (cluster) => {
      const { first, second, meet } = await apart(cluster, memoryStorage);
      await first.execute("add", 1);
      for (const add of [10, 100]) await second.execute("add", add);
      const { term } = second.status.value;
      meet();
      await cluster.until(() => second.status.value.members.length === 2, 20_000);
      expect(await second.execute("add", 1_000)).toBe(1_111);
      expect((await first.query("total", undefined, { consistency: "strong" })).value).toBe(1_111);
      expect(second.status.value.instance).toBe(first.status.value.instance);
      expect(first.status.value.term).toBeGreaterThan(term); // a fencing token never falls
      // The results differ from the earlier ones, which raises an alarm.
      await cluster.until(() => second.status.value.alarms.length === 1);
      expect(second.status.value.alarms[0]?.reason).toContain(
        "2 commands of the younger one gave another result",
      );
    }));

  it.each([1, 2, 3, 4, 5])(
    "three instances in memory merge, with the commands of all (seed %i)",
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes: Node[] = [];
          const members: CounterGroup[] = [];
          for (let count = 0; count < 3; count++) {
            const node = await cluster.node({ seededWith: "none" });
            const member = await cluster.join(node);
            await cluster.within(11_000, member.when.isLeader());
            await member.execute("add", 10 ** count);
            nodes.push(node);
            members.push(member);
          }
          // The youngest meets the second, and both the oldest while its commands are on their way.
          const [first, second, third] = nodes.map(({ discovery }) => discovery);
          if (first && second) third?.addEntry(second.signedEntry);
          await cluster.sleep(seed * 40);
          if (first) second?.addEntry(first.signedEntry);
          if (first) third?.addEntry(first.signedEntry);
          await cluster.sleep(seed * 40);
          const isWhole = ({ status }: CounterGroup): boolean => status.value.members.length === 3;
          await cluster.until(() => members.every(isWhole), 60_000);
          const totals = members.map((member) =>
            member.query("total", undefined, { consistency: "strong" }),
          );
          expect((await Promise.all(totals)).map(({ value }) => value)).toEqual([111, 111, 111]);
        },
        { seed },
      ),
  );

  it(
    "merge with the commands of an observer in its order, although it moves before the others",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const start = async (participation: "normal" | "observer", knows?: Node) => {
          const node = await cluster.node({ seededWith: "none" });
          if (knows) node.discovery.addEntry(knows.discovery.signedEntry);
          const options = { key: testKey(), storage: memoryStorage() };
          const group = await node.groups.join(Registers, {
            ...options,
            participation,
            timings: lanTimings,
            founders: 1,
          });
          await cluster.within(11_000, group.when.online());
          return { node, group };
        };
        const older = await start("normal");
        const younger = await start("normal");
        const observer = await start("observer", younger.node);
        await observer.group.execute("write", { value: 1 });
        const cut = cluster.memory.partition([younger.node.peer]);
        observer.node.discovery.addEntry(older.node.discovery.signedEntry);
        const instanceOf = ({ group }: typeof older): string => group.status.value.instance;
        await cluster.until(() => instanceOf(observer) === instanceOf(older), 60_000);
        await observer.group.execute("write", { value: 2 });
        cut[Symbol.dispose]();
        await cluster.until(() => older.group.status.value.members.length === 2, 60_000);
        await younger.group.execute("swap", { value: 0, expected: -1 }); // after what it brings
        const { value } = await older.group.query("read", undefined, { consistency: "strong" });
        expect(value).toBe(2);
      }),
  );

  it("stay separate if they are durable: both continue, and both report the conflict", () =>
    inCluster(async (cluster) => {
      const { first, second, meet } = await apart(cluster, () =>
        memoryStorage({ disk: new MemoryDisk() }),
      );
      await first.execute("add", 1);
      meet();
      const members = [first, second];
      await cluster.until(
        () => members.every(({ status: { value } }) => value.conflicts.length === 1),
        60_000,
      );
      expect(await first.execute("add", 1)).toBe(2);
      expect(await second.execute("add", 5)).toBe(5);
      expect(first.status.value.conflicts).toEqual([second.status.value.instance]);
    }));
});

class Register {
  value = 0;

  write(value: number): number {
    this.value = value;
    return 1;
  }

  snapshot(): Uint8Array[] {
    return [encodeUtf8(String(this.value))];
  }

  restore(chunk: Uint8Array): void {
    this.value = Number(decodeUtf8(chunk));
  }
}

const Registers = defineCustomMachine("registers", {
  create: () => new Register(),
  commands: {
    write: z.object({ value: z.number() }),
    swap: z.object({ value: z.number(), expected: z.number() }),
  },
  apply: {
    write: (register, { value }) => register.write(value),
    swap: (register, { value, expected }) =>
      register.value === expected ? register.write(value) : 0,
  },
  query: { read: ({ value }) => value },
});

describe("under partitions, stalls, lost connections and slow links", () => {
  it.each([4, 5, 1, 2, 3, 6].slice(0, inject("seedsMax")))(
    "what clients see is linearizable (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes = await cluster.nodes(5);
          const tuning = { snapshotEntries: 40, snapshotTrailing: 4 };
          const members = await Promise.all(
            nodes.map((node) =>
              node.groups.join(Registers, {
                key: testKey(),
                participation: "normal",
                storage: memoryStorage({ disk: new MemoryDisk() }),
                timings: lanTimings,
                founders: 5,
                tuning,
              }),
            ),
          );
          await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
          const history: ClientOperation<RegisterInput, number | undefined>[] = [];
          const random = cluster.world.random("test");
          let isOver = false;
          const clients = members.map(async (member, client) => {
            let seen = 0;
            for (let round = 1; !isOver; round++) {
              const value = client * 10_000 + round;
              const draw = random.next();
              const calledAt = cluster.world.elapsedMs;
              const input: RegisterInput =
                draw < 0.4
                  ? { kind: "write", value }
                  : draw < 0.6
                    ? { kind: "swap", expected: seen, value }
                    : { kind: "read" };
              try {
                const output =
                  input.kind === "read"
                    ? (await member.query("read", undefined, { consistency: "strong" })).value
                    : await member.execute(input.kind, input);
                if (input.kind === "read") seen = output;
                history.push({
                  client,
                  input,
                  calledAt,
                  returnedAt: cluster.world.elapsedMs,
                  output,
                });
              } catch (error) {
                const { code } = error as MosaikError; // nothing else is thrown
                if (code === "UNKNOWN_OUTCOME") history.push({ client, input, calledAt });
                else expect(code).toBe("NO_QUORUM");
              }
              await cluster.sleep(random.next() * 60);
            }
          });
          for (let round = 0; round < 6; round++) {
            const shuffled = [...nodes.map(({ peer }) => peer)].sort(() => random.next() - 0.5);
            const size = 1 + Math.floor(random.next() * 2);
            const [few, most] = [shuffled.slice(0, size), shuffled.slice(size)];
            const fault = Math.floor(random.next() * 4);
            cluster.memory.change({ connectionLoss: fault === 0 ? 0.01 : 0 });
            if (fault === 1) cluster.memory.partition(few, most);
            if (fault === 2) cluster.memory.partitionOneWay(few, most);
            if (fault === 3) cluster.memory.change({ latencyMs: [1, 120] });
            await cluster.sleep(500 + random.next() * 2_000);
            cluster.memory.heal();
            cluster.memory.change({ latencyMs: [1, 3] });
            await cluster.sleep(random.next() * 1_500);
          }
          isOver = true;
          cluster.memory.change({ connectionLoss: 0 });
          await Promise.all(clients);
          expect(history.length).toBeGreaterThan(150);
          expect(checkLinearizable(registerModel(0), history).state).toBe("linearizable");
          await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
        },
        { seed },
      ),
  );
});

describe("a group under load", () => {
  it(
    "keeps every acknowledged command while it repeatedly loses its leader",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { members, nodes } = await cluster.group(3, {
          tuning: { snapshotEntries: 200, snapshotTrailing: 20 },
        });
        let sum = 0;
        for (let round = 0; round < 3; round++) {
          const leader = leaderOf(members);
          const others = followersOf(members);
          const given = Promise.all(
            Array.from({ length: 100 }, () => at(others, round % 2).execute("add", 1, ownEntry())),
          );
          await cluster.sleep(round * 3);
          const cut = cluster.memory.partition([nodeOf(nodes, leader).peer]);
          sum += (await given).length;
          cut[Symbol.dispose]();
          await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
          const { value } = await leader.query("total", undefined, { consistency: "strong" });
          expect(value).toBe(sum);
        }
      }),
  );
});
