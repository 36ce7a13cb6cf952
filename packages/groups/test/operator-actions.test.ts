import { discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { encodeUtf8, sha256 } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { composeNode, diagnostics } from "@mosaik/transport";
import { createMemoryNetwork } from "@mosaik/transport/memory";
import { expect, test } from "vitest";
import {
  downloadSnapshot,
  groups,
  lanTimings,
  uploadSnapshot,
  verifySnapshot,
} from "../src/index.ts";
import {
  compareSurvivors,
  GroupsSection,
  JoinInstanceAction,
  RecoverAction,
} from "../src/internal.ts";
import { emptyChain, encodeHead, extendChain, framed } from "../src/snapshots/snapshot-file.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, Counter, type CounterGroup, testKey } from "./cluster.ts";

/** A simulated network of nodes that can be inspected. */
class InspectedNetwork {
  readonly world: World;
  readonly #memory;

  constructor(seed: number) {
    this.world = new World({ seed });
    const [clock, random] = [this.world.clock(), this.world.random("network")];
    this.#memory = createMemoryNetwork({ clock, random, latencyMs: [1, 30] });
  }

  /** Starts the node of a number, with the address of that number. */
  start(number: number, seeds: readonly string[], secretKey?: Uint8Array) {
    const services = {
      discovery: discovery(),
      groups: groups(),
      diagnostics: diagnostics(),
    };
    return composeNode({
      network: "test",
      grants: { "*": ["*"] }, // every node may operate the others
      seeds,
      transport: this.#memory.transport({ address: `/memory/${number}` }),
      services,
      tuning: {
        system: { clock: this.world.clock(), random: this.world.random(`node ${number}`) },
      },
      ...(secretKey && { secretKey }),
    });
  }

  kill({ peer }: Node): void {
    this.#memory.kill(peer);
  }

  /** Cuts nodes off from the others. Without nodes, it ends the partition. */
  isolate(nodes: readonly Node[]): void {
    if (nodes.length === 0) this.#memory.heal();
    else this.#memory.partition(nodes.map(({ peer }) => peer));
  }

  /** Joins the group of counters with a disk, or in memory. */
  join(node: Node, disk: MemoryDisk | undefined, founders: number): Promise<CounterGroup> {
    const storage = disk ? memoryStorage({ disk }) : "memory";
    return node.groups.join(Counter, {
      key: testKey(),
      founders,
      timings: lanTimings,
      storage,
    });
  }

  /** Three members, and the keys of their nodes. */
  async group(kind: "disk" | "memory" = "disk") {
    const keys = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte));
    const nodes = [
      await this.start(1, [], keys[0]),
      await this.start(2, ["/memory/1"], keys[1]),
      await this.start(3, ["/memory/1", "/memory/2"], keys[2]),
    ];
    const disks = nodes.map(() => new MemoryDisk());
    const members = await Promise.all(
      nodes.map((node, place) => this.join(node, kind === "disk" ? disks[place] : undefined, 3)),
    );
    await this.settled(members);
    return { keys, nodes, disks, members };
  }

  /** Waits until all members are settled in one instance, and returns its id. */
  async settled(members: readonly CounterGroup[]): Promise<string> {
    const instances = () => new Set(members.map(({ status }) => status.value.instance));
    const isSettled = () => members.every(({ status }) => status.value.settled);
    await this.until(() => isSettled() && instances().size === 1);
    // The instance that all have left is no split brain.
    expect(members.flatMap(({ status }) => status.value.conflicts)).toEqual([]);
    return [...instances()].join();
  }

  async until(holds: () => boolean): Promise<void> {
    const wait = async (): Promise<void> => {
      while (!holds()) await this.world.sleep(50);
    };
    await this.world.within(120_000, wait());
  }

  async run(script: () => Promise<void>): Promise<void> {
    await this.world.settle(script(), { withinMs: 600_000 });
  }
}

type Node = Awaited<ReturnType<InspectedNetwork["start"]>>;

function inspect(from: Node, peer: PeerId) {
  return from.diagnostics.inspect(peer);
}

const totalsOf = async (members: readonly CounterGroup[]): Promise<number[]> => {
  const answers = members.map((member) =>
    member.query("total", undefined, { consistency: "strong" }),
  );
  return (await Promise.all(answers)).map(({ value }) => value);
};

test.each([1, 2, 3, 4, 5])(
  "after a split brain all members join the instance that an operator keeps (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const network = new InspectedNetwork(seed);
    const { world } = network;
    await network.run(async () => {
      // Two networks that do not know each other, with too few founders for four nodes.
      const nodes = [await network.start(1, []), await network.start(2, ["/memory/1"])];
      nodes.push(await network.start(3, []), await network.start(4, ["/memory/3"]));
      const disks = nodes.map(() => new MemoryDisk());
      const members = await Promise.all(
        nodes.map((node, place) => network.join(node, at(disks, place), 2)),
      );
      await Promise.all(members.map(({ when }) => world.within(20_000, when.settled())));
      const kept = at(members, 0);
      const other = at(members, 2);
      await kept.execute("add", 1);
      await other.execute("add", 10);
      at(nodes, 2).discovery.addEntry(at(nodes, 0).discovery.signedEntry);
      const isSplit = (): boolean =>
        members.every(({ status }) => status.value.conflicts.length === 1);
      while (!isSplit()) await world.sleep(100);

      const { instance, term } = kept.status.value;
      const group = kept.id;
      const tell = async (place: number, position: number, wanted: string = instance) => {
        await using client = await inspect(at(nodes, 0), at(nodes, place).peer);
        return await client.act(JoinInstanceAction, { group, instance: wanted, position });
      };
      expect(await tell(2, 1_000, "unknown")).toMatchObject({ outcome: "unmet" });
      expect(await tell(2, 1)).toMatchObject({ outcome: "advanced" });
      expect(other.status.value.instance).not.toBe(instance);

      expect(await tell(3, 1_000)).toMatchObject({ outcome: "moved", archive: `${group}.former` });
      expect(await tell(2, 1_000)).toMatchObject({ outcome: "moved", archive: `${group}.former` });
      await Promise.all(members.map(({ when }) => world.within(60_000, when.settled())));
      for (const member of members) expect(member.status.value.instance).toBe(instance);
      expect(await other.execute("add", 100)).toBe(101);
      expect(other.status.value.term).toBeGreaterThanOrEqual(term);
      while (members.some(({ status }) => status.value.conflicts.length > 0))
        await world.sleep(100);
      await using client = await at(nodes, 0).diagnostics.inspect(at(nodes, 2).peer);
      const told = await client.read(GroupsSection);
      expect(Object.keys(told[group]?.members ?? {})).toHaveLength(4);
      await Promise.all(nodes.map((node) => node.close()));
    });
  },
);

test.each([1, 2, 3, 4, 5])(
  "after a permanent loss of most voters, an operator continues the group (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const network = new InspectedNetwork(seed);
    await network.run(async () => {
      const { keys, nodes, disks, members } = await network.group();
      for (let count = 0; count < 30; count++) await at(members, count % 3).execute("add", 1);
      const [first, survivor] = [at(nodes, 0), at(members, 0)];
      await using client = await inspect(first, first.peer);
      const recover = () => client.act(RecoverAction, { group: survivor.id });
      await expect(recover()).rejects.toThrow("the group has a leader");

      // A killed node only loses its network here. If it still had results to write, it would open its disk again.
      await network.world.sleep(2_000);
      for (const node of nodes.slice(1)) network.kill(node);
      at(disks, 2).kill(); // its machine comes back later
      await network.until(() => !survivor.status.value.online);
      await network.world.sleep(5_000);
      const before = survivor.status.value.instance;
      const pending = survivor.execute("add", 100).catch((error) => error.code);
      const { instance } = await recover();
      expect(await pending).toBe("NO_QUORUM");
      expect(instance).not.toBe(before);
      await network.world.within(5_000, survivor.when.online());
      expect(await totalsOf([survivor])).toEqual([30]);
      expect(await survivor.execute("add", 1)).toBe(31);

      // One disk was not lost after all: its member gives its log up, and archives it.
      const late = await network.start(3, ["/memory/1"], keys[2]);
      const fresh = await network.start(4, ["/memory/1"]);
      const all = [
        survivor,
        await network.join(late, at(disks, 2), 3),
        await network.join(fresh, new MemoryDisk(), 3),
      ];
      expect(await network.settled(all)).toBe(instance);
      expect(await totalsOf(all)).toEqual([31, 31, 31]);
      await Promise.all([first, late, fresh].map((node) => node.close()));
    });
  },
);

test.each([
  // The number of voters, the survivors, and which of them misses the last commands.
  [3, ["voter", "spare", "spare"], undefined],
  [3, ["voter", "spare", "spare"], 0],
  [5, ["voter", "voter"], undefined],
  [5, ["voter", "voter"], 1],
  [5, ["voter", "spare"], 0],
  [5, ["voter", "spare"], 1],
] as const)(
  "of %i voters and their spares %j survive, and the first in order recovers the group (behind: %s)",
  { tags: "slow" },
  async (founders, kinds, behind) => {
    const network = new InspectedNetwork(founders);
    const { world } = network;
    await network.run(async () => {
      const all: { node: Node; member: CounterGroup }[] = [];
      const add = async (count: number): Promise<void> => {
        for (let added = 0; added < count; added++) {
          const node = await network.start(all.length + 1, all.length > 0 ? ["/memory/1"] : []);
          all.push({ node, member: await network.join(node, new MemoryDisk(), founders) });
        }
        await network.settled(all.map(({ member }) => member));
      };
      await add(founders);
      await add(kinds.filter((kind) => kind === "spare").length);
      const leader = at(
        all.filter(({ member }) => member.status.value.role === "leader"),
        0,
      );
      const voters = all.slice(0, founders).filter((one) => one !== leader);
      const spares = all.slice(founders);
      const survivors = kinds.map((kind, place) =>
        kind === "voter" ? at(voters, place) : at(spares, place - 1),
      );
      await leader.member.execute("add", 1);
      await world.sleep(200);
      if (behind !== undefined) network.isolate([at(survivors, behind).node]);
      await leader.member.execute("add", 1);
      await world.sleep(200);
      for (const one of all) if (!survivors.includes(one)) network.kill(one.node);
      network.isolate([]);
      const members = survivors.map(({ member }) => member);
      await network.until(() =>
        members.every(
          ({ status: { value } }) =>
            value.leader === undefined && value.bonds.length === members.length - 1,
        ),
      );

      const group = leader.member.id;
      const reports = [];
      for (const { node } of survivors) {
        const client = await inspect(node, node.peer);
        const report = at(Object.values(await client.read(GroupsSection)), 0);
        reports.push({ ...report, id: report.me, client });
      }
      reports.sort(compareSurvivors);
      // All are asked at once, and as early as an operator could.
      const results = await Promise.allSettled(
        reports.map(({ client }) => client.act(RecoverAction, { group })),
      );
      expect(results.map(({ status }) => status === "fulfilled")).toEqual(
        reports.map((_, place) => place === 0),
      );
      await network.settled(members);
      expect(await totalsOf(members)).toEqual(members.map(() => 2));
      await Promise.all(survivors.map(({ node }) => node.close()));
    });
  },
);

/** The state of a group as the parts of a file. */
async function fileOf(node: Node, { id }: CounterGroup): Promise<Uint8Array[]> {
  await using client = await inspect(node, node.peer);
  const file: Uint8Array[] = [];
  for await (const part of downloadSnapshot(client, id)) file.push(part);
  return file;
}

test.each([
  ["disk", "follower", 1],
  ["disk", "leader", 2],
  ["memory", "follower", 3],
  ["memory", "leader", 4],
] as const)(
  "all members and observers follow a state that is restored under load (%s, at a %s)",
  { tags: "slow" },
  async (kind, role, seed) => {
    const network = new InspectedNetwork(seed);
    const { world } = network;
    await network.run(async () => {
      const { nodes, members } = await network.group(kind);
      const place = members.findIndex(({ status }) => status.value.role === role);
      const [node, restoring] = [at(nodes, place), at(members, place)];
      const screen = await network.start(4, ["/memory/1"]);
      const observer = { key: testKey(), participation: "observer" } as const;
      const all = [
        ...members,
        await screen.groups.join(Counter, { ...observer, timings: lanTimings }),
      ];
      await network.settled(all);
      await restoring.execute("add", 7);
      const file = await fileOf(node, restoring);
      await at(members, (place + 1) % 3).execute("add", 100);

      let isBusy = true;
      const errors = new Set<string>();
      const load = all.map(async (member) => {
        while (isBusy) {
          const calls = [member.execute("add", 0), totalsOf([member])];
          for (const result of await Promise.allSettled(calls)) {
            if (result.status === "rejected") errors.add(result.reason.code);
          }
          await world.sleep(20);
        }
      });
      await world.sleep(500);
      const before = restoring.status.value;
      await using client = await inspect(node, node.peer);
      const instance = await uploadSnapshot(client, restoring.id, file);
      expect(await restoring.query("total")).toMatchObject({ value: 7 });
      await world.sleep(100); // a hello takes 30 ms at most
      for (const { status } of members) expect(status.value.instance).not.toBe(before.instance);

      expect(await network.settled(all)).toBe(instance);
      isBusy = false;
      await Promise.all(load);
      expect(["UNKNOWN_OUTCOME", "NO_QUORUM"]).toEqual(expect.arrayContaining([...errors]));
      expect(await totalsOf(all)).toEqual([7, 7, 7, 7]);
      expect(await at(all, 3).execute("add", 1)).toBe(8);
      expect(restoring.status.value.term).toBeGreaterThan(before.term);
      expect(restoring.status.value.applied).toBeGreaterThan(before.applied);
      await Promise.all([...nodes, screen].map((one) => one.close()));
    });
  },
);

test("commands that were on their way to a leader do not reach the state that it restores", {
  tags: "slow",
}, async () => {
  const network = new InspectedNetwork(1);
  await network.run(async () => {
    const { nodes, members } = await network.group();
    const place = members.findIndex(({ status }) => status.value.role === "leader");
    const [node, restoring] = [at(nodes, place), at(members, place)];
    await restoring.execute("add", 7);
    const file = await fileOf(node, restoring);
    const { instance } = restoring.status.value;
    await using client = await inspect(node, node.peer);

    const restored = uploadSnapshot(client, restoring.id, file);
    const calls: Promise<unknown>[] = [];
    while (restoring.status.value.instance === instance) {
      for (const member of members) calls.push(member.execute("add", 1).catch(() => {}));
      await network.world.sleep(1);
    }
    await Promise.all([restored, ...calls]);
    await network.settled(members);
    expect(await totalsOf(members)).toEqual([7, 7, 7]);
    await Promise.all(nodes.map((one) => one.close()));
  });
});

test("members that were away during two restores follow when they return, although they are a majority", {
  tags: "slow",
}, async () => {
  const network = new InspectedNetwork(1);
  await network.run(async () => {
    const { keys, nodes, disks, members } = await network.group();
    const [node, restoring] = [at(nodes, 0), at(members, 0)];
    await restoring.execute("add", 7);
    const file = await fileOf(node, restoring);
    await restoring.execute("add", 100);
    await Promise.all(nodes.slice(1).map((one) => one.close()));
    await using client = await inspect(node, node.peer);
    await uploadSnapshot(client, restoring.id, file);
    const instance = await uploadSnapshot(client, restoring.id, file);
    await node.close();

    const back = [
      await network.start(2, [], keys[1]),
      await network.start(3, ["/memory/2"], keys[2]),
    ];
    const all = await Promise.all(back.map((one, place) => network.join(one, disks[place + 1], 3)));
    await Promise.all(all.map(({ when }) => when.online()));
    const again = await network.start(1, ["/memory/2"], keys[0]);
    all.push(await network.join(again, disks[0], 3));
    expect(await network.settled(all)).toBe(instance);
    expect(await totalsOf(all)).toEqual([7, 7, 7]);
    await Promise.all([...back, again].map((one) => one.close()));
  });
});

test("an aborted upload closes a file that has stalled", async () => {
  const network = new InspectedNetwork(1);
  await network.run(async () => {
    const { nodes, members } = await network.group();
    await using client = await inspect(at(nodes, 0), at(nodes, 0).peer);
    let isCancelled = false;
    const file = new ReadableStream<Uint8Array>({
      cancel: () => {
        isCancelled = true;
      },
    });
    const stop = new AbortController();
    const upload = uploadSnapshot(client, at(members, 0).id, file, { signal: stop.signal });
    stop.abort(new Error("too slow"));
    await expect(upload).rejects.toThrow("too slow");
    expect(isCancelled).toBe(true);
  });
});

test("a file that cannot be restored is refused, and changes nothing", async () => {
  const network = new InspectedNetwork(1);
  await network.run(async () => {
    const { nodes, members } = await network.group();
    const [node, member] = [at(nodes, 0), at(members, 0)];
    const file = await fileOf(node, member);
    await member.execute("add", 107);
    const { instance } = member.status.value;
    const head = await verifySnapshot(file);
    await using client = await inspect(node, node.peer);
    const upload = (parts: Uint8Array[]) => uploadSnapshot(client, member.id, parts);

    const corrupt = { code: "CORRUPT_DATA" };
    for (const damaged of [file.slice(0, -1), [...file, encodeUtf8("more")]]) {
      await expect(verifySnapshot(damaged)).rejects.toMatchObject(corrupt);
      await expect(upload(damaged)).rejects.toMatchObject(corrupt);
    }
    const foreign = framed(encodeHead({ ...head, machine: "other", signature: "other" }));
    await expect(upload([foreign, ...file.slice(1)])).rejects.toThrow("'other', not 'counter'");
    const chunk = encodeUtf8("not a state");
    const hash = extendChain(sha256, emptyChain, chunk);
    await expect(upload([at(file, 0), framed(chunk), framed(hash)])).rejects.toThrow(
      "not a complete state of this machine",
    );
    expect(await totalsOf(members)).toEqual([107, 107, 107]);
    expect(await network.settled(members)).toBe(instance);

    await upload(file);
    expect(await totalsOf([member])).toEqual([0]);
    await Promise.all(nodes.map((one) => one.close()));
  });
});
