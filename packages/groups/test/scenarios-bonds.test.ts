import type { PeerInfo } from "@mosaik/discovery";
import type { MosaikError, PeerId } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { type GroupKey, noMachine } from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import {
  type CounterGroup,
  followersOf,
  inCluster,
  leaderOf,
  type Node,
  nodeOf,
  peersOf,
  testKey,
} from "./cluster.ts";

const others = (nodes: readonly Node[], me: Node): PeerId[] =>
  nodes.filter((node) => node !== me).map(({ peer }) => peer);

describe("bonds", () => {
  it("connect exactly the members of each of several groups, within five seconds", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(4);
      const [a, b, c, d] = nodes;
      if (!a || !b || !c || !d) throw new Error("too few nodes");
      const groups: [GroupKey, Node[]][] = [
        [testKey(1), [a, b]],
        [testKey(2), [a, c, d]],
        [testKey(3), [b, c]],
      ];
      for (const [key, of] of groups) {
        const joined = await Promise.all(of.map((node) => cluster.join(node, { key })));
        const expected = of.map((node) => others(of, node).sort());
        const bonds = (): unknown => joined.map(({ status: { value } }) => value.bonds);
        await cluster.until(() => JSON.stringify(bonds()) === JSON.stringify(expected));
      }
      expect(a.groups.joined.length).toBe(2);
    }));

  it.each([1, 2, 3, 4])(
    "are made once between any two, however they dial (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes = await cluster.nodes(4);
          const joined = await Promise.all(nodes.map((node) => cluster.join(node)));
          const all = (): boolean =>
            joined.every(({ status: { value } }) => value.bonds.length === 3);
          await cluster.until(all);
          let lost = 0;
          for (const { status } of joined) {
            status.subscribe(({ bonds }) => {
              if (bonds.length < 3) lost++;
            });
          }
          await cluster.sleep(5_000);
          expect(lost).toBe(0);
        },
        { seed },
      ),
  );

  it("depend on the key and the machine's name, but not on the storage of the log", () =>
    inCluster(async (cluster) => {
      const [a, b] = await cluster.nodes(2);
      if (!a || !b) throw new Error("too few nodes");
      const one = await cluster.join(a);
      const same = await cluster.join(b, { storage: memoryStorage() });
      const otherKey = await cluster.join(a, { key: testKey(2) });
      const otherMachine = await a.groups.join(noMachine, {
        key: testKey(),
        storage: memoryStorage(),
      });
      expect(same.id).toBe(one.id);
      const ids = [one, otherKey, otherMachine].map(({ id }) => id);
      expect(new Set(ids).size).toBe(3);
    }));

  it("are refused to peers that are not admitted", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      const admitted = new Set(nodes.slice(0, 2).map(({ peer }) => peer));
      const allow = ({ peer }: PeerInfo): boolean => admitted.has(peer);
      const joined = await Promise.all(
        nodes.map((node, at) => cluster.join(node, at < 2 ? { allow } : {})),
      );
      const bonds = (): number[] => joined.map(({ status: { value } }) => value.bonds.length);
      await cluster.until(() => bonds()[0] === 1, 8_000);
      await cluster.sleep(3_000);
      expect(bonds()).toEqual([1, 1, 0]);
    }));

  it("are made with peers that an asynchronous rule admits, once it has", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      const last = nodes.at(-1)?.peer;
      const allow = async ({ peer }: PeerInfo, now: number) => {
        await cluster.sleep(100);
        return peer !== last && { until: new Date(now + 3_600_000) };
      };
      const joined = await Promise.all(nodes.map((node) => cluster.join(node, { allow })));
      const bonds = (): number[] => joined.map(({ status: { value } }) => value.bonds.length);
      await cluster.until(() => bonds()[0] === 1, 8_000);
      await cluster.sleep(3_000);
      expect(bonds()).toEqual([1, 1, 0]);
    }));

  it("end within a second after the admission of a peer has expired", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      const [first, , last] = nodes as [Node, Node, Node];
      const until = first.clock.now() + 10_000;
      const allow = ({ peer }: PeerInfo) =>
        peer === last.peer ? { until: new Date(until) } : true;
      const joined = await Promise.all(
        nodes.map((node) => cluster.join(node, node === last ? {} : { allow })),
      );
      const bonds = (): number[] => joined.map(({ status: { value } }) => value.bonds.length);
      await cluster.until(() => bonds().every((count) => count === 2), 9_000);
      await cluster.sleep(until + 1_000 - first.clock.now());
      expect(bonds()).toEqual([1, 1, 0]);
    }),
  );

  it("are restored after a loss, without a change in the catalog", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      const [first] = nodes;
      if (!first) throw new Error("too few nodes");
      const before = first.discovery.catalog.value;
      cluster.memory.change({ connectionLoss: 1 });
      await cluster.until(() => members.some(({ status: { value } }) => value.bonds.length < 2));
      cluster.memory.change({ connectionLoss: 0 });
      await cluster.until(
        () => members.every(({ status: { value } }) => value.bonds.length === 2),
        15_000,
      );
      expect(first.discovery.catalog.value.peers.size).toBe(before.peers.size);
    }));
});

describe("a bond", () => {
  it(
    "that falls silent is detected by both ends, and restored as soon as possible",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { nodes, members } = await cluster.group(3);
        const [one, two] = members;
        const [a, b] = nodes;
        if (!one || !two || !a || !b) throw new Error("too few nodes");
        const stall = cluster.memory.stall(a.peer, b.peer);
        const isLost = (): boolean =>
          !one.status.value.bonds.includes(b.peer) && !two.status.value.bonds.includes(a.peer);
        await cluster.until(isLost, 10_000);
        stall[Symbol.dispose]();
        await cluster.within(15_000, one.when.bonded({ peers: [b.peer] }));
        await cluster.within(1_000, two.when.bonded({ peers: [a.peer] }));
      }),
  );

  it("of a member that stops or leaves ends at once, and its offer is withdrawn", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      const [one, two, three] = members;
      const [a, b, c] = nodes;
      if (!one || !two || !three || !a || !b || !c) throw new Error("too few nodes");
      const offering = (peer: PeerId): boolean =>
        a.discovery.catalog.value.peers.get(peer)?.offers.has("group.member") ?? false;
      await cluster.until(() => offering(b.peer) && offering(c.peer));
      await two.close();
      await cluster.until(() => !one.status.value.bonds.includes(b.peer), 50);
      await cluster.until(() => !offering(b.peer), 5_000);
      await three.leave();
      await cluster.until(() => !one.status.value.bonds.includes(c.peer), 50);
      await cluster.until(() => !offering(c.peer), 5_000);
    }));

  it("is known to all members, including those at neither end", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      const topology = (member: CounterGroup): unknown =>
        member.status.value.members.map(({ peer, bonds }) => [peer, bonds]);
      const whole = nodes
        .map(({ peer }) => peer)
        .sort()
        .map((peer, _, all) => [peer, all.filter((other) => other !== peer)]);
      await cluster.until(() =>
        members.every((member) => JSON.stringify(topology(member)) === JSON.stringify(whole)),
      );
      const [watcher] = members;
      const [, b, c] = nodes;
      if (!watcher || !b || !c) throw new Error("too few nodes");
      cluster.memory.stall(b.peer, c.peer);
      const bondsOf = (peer: PeerId): readonly PeerId[] =>
        watcher.status.value.members.find((member) => member.peer === peer)?.bonds ?? [];
      await cluster.until(
        () => !bondsOf(b.peer).includes(c.peer) && !bondsOf(c.peer).includes(b.peer),
        10_000,
      );
    }),
  );

  it(
    "come back to a leader that two partitions left alone, each when its partition is over",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { nodes, members } = await cluster.group(3);
        const leader = leaderOf(members);
        const [one, other] = followersOf(members).map((member) => nodeOf(nodes, member).peer);
        if (!one || !other) throw new Error("too few nodes");
        const cuts = [one, other].map((peer) => cluster.memory.partition([peer]));
        await cluster.until(() => leader.status.value.bonds.length === 0, 20_000);
        cuts[1]?.[Symbol.dispose]();
        await cluster.until(() => leader.status.value.bonds.join() === other, 20_000);
        cuts[0]?.[Symbol.dispose]();
        await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
        for (const { status } of members) expect(status.value.bonds.length).toBe(2);
      }),
  );
});

describe("joining", () => {
  it("again returns another handle of the same member, which runs until the last handle is closed", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(2);
      const [node] = nodes;
      const [one] = members;
      if (!node || !one) throw new Error("too few nodes");
      const storage = memoryStorage();
      const first = await cluster.join(node, { key: testKey(5), storage });
      const second = await cluster.join(node, { key: testKey(5), storage });
      expect(second.me).toBe(first.me);
      await cluster.within(20_000, second.when.online());
      await first.close();
      expect(await second.execute("add", 1)).toBe(1);
      await expect(first.execute("add", 1)).rejects.toMatchObject({ code: "CLOSED" });
      await second.close();
      expect(node.groups.joined).toEqual([one.id]);
    }));

  it(
    "fails a sent command with UNKNOWN_OUTCOME when its handle closes, and an unsent one with CLOSED",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { members } = await cluster.group(3);
        const leader = leaderOf(members);
        cluster.memory.partition(peersOf([leader]), peersOf(followersOf(members)));
        const codeOf = (call: Promise<unknown>) => call.catch((error: MosaikError) => error.code);
        const sent = codeOf(leader.execute("add", 1));
        await cluster.sleep(10);
        const unsent = codeOf(leader.execute("add", 10));
        await leader.close();
        expect([await sent, await unsent]).toEqual(["UNKNOWN_OUTCOME", "CLOSED"]);
      }),
  );

  it("with another storage or participation is refused while the first handle is open", () =>
    inCluster(async (cluster) => {
      const [node] = await cluster.nodes(1);
      if (!node) throw new Error("too few nodes");
      await cluster.join(node);
      await expect(cluster.join(node)).rejects.toMatchObject({ code: "ALREADY_EXISTS" });
    }));

  it("with options out of range is refused at once", () =>
    inCluster(async (cluster) => {
      const [node] = await cluster.nodes(1);
      if (!node) throw new Error("too few nodes");
      const timings = { heartbeatMs: 100, minElectionMs: 200, maxElectionMs: 300 };
      await expect(cluster.join(node, { timings })).rejects.toThrow(RangeError);
      await expect(cluster.join(node, { founders: 0 })).rejects.toThrow(RangeError);
      // More than the others would take.
      const tuning = { maxAppendEntries: 4_096 };
      await expect(cluster.join(node, { tuning })).rejects.toThrow(RangeError);
    }));

  it.each([{ inflightMessagesMax: 0 }, { snapshotEntries: 0 }, { logMemoryBytes: Number.NaN }])(
    "with the tuning %o, which no member can work with, is refused",
    (tuning) =>
      inCluster(async (cluster) => {
        await expect(cluster.join(await cluster.node(), { tuning })).rejects.toThrow(RangeError);
      }),
  );

  it("ends when the node closes, also while it is in progress", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const joining: Promise<CounterGroup> = cluster.join(node);
      await node.close();
      const group = await joining.catch(() => undefined);
      if (group) await expect(group.execute("add", 1)).rejects.toMatchObject({ code: "CLOSED" });
    }));
});
