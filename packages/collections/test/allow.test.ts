import type { PeerInfo } from "@mosaik/discovery";
import { expect, it } from "vitest";
import { z } from "zod";
import {
  type Collection,
  type CollectionDefinition,
  defineCell,
  defineList,
  defineMap,
  definePriorityQueue,
  defineSet,
} from "../src/index.ts";
import { inCluster, type Node, type Opening, testKey } from "./cluster.ts";

const of = { durability: "memory", schema: z.number() } as const;
const keyed = { ...of, key: z.number() };

/** Tests that a node that knows the key and is not admitted reads nothing. */
function gated<
  Reader extends Collection<unknown, unknown>,
  Writer extends Collection<unknown, unknown>,
>(
  kind: string,
  definition: CollectionDefinition<Reader, Writer>,
  write: (writer: Writer) => Promise<{ readonly version: number }>,
  content: (reader: Reader) => unknown,
): void {
  it(`a node that knows the key and is not admitted reads nothing of a ${kind}`, () =>
    inCluster(async (cluster) => {
      const nodes = [await cluster.node(), await cluster.node(), await cluster.node()] as const;
      const invited = new Set(nodes.slice(0, 2).map(({ peer }) => peer));
      const allow = ({ peer }: PeerInfo): boolean => invited.has(peer);
      const writer = await cluster.writer(definition, { allow }, nodes[0]);
      await cluster.online(writer);
      const guest = await cluster.reader(definition, { allow }, nodes[1]);
      const stranger = await cluster.reader(definition, {}, nodes[2]);
      const nothing = content(stranger);
      await cluster.online(guest);
      const { version } = await write(writer);
      await cluster.reach(version, guest);
      await cluster.sleep(3_000);
      expect(guest.hash).toBe(writer.hash);
      expect(content(guest)).not.toEqual(nothing);
      expect([content(stranger), stranger.status.value.online]).toEqual([nothing, false]);
    }));
}

gated(
  "map",
  defineMap("gated", keyed),
  (writer) => writer.set(1, 100),
  (reader) => [...reader],
);
gated(
  "list",
  defineList("gated", of),
  (writer) => writer.push(42),
  (reader) => [...reader],
);
gated(
  "set",
  defineSet("gated", of),
  (writer) => writer.add(99),
  (reader) => [...reader],
);
gated(
  "cell",
  defineCell("gated", of),
  (writer) => writer.set(7),
  (reader) => reader.value,
);
gated(
  "priority queue",
  definePriorityQueue("gated", keyed),
  (writer) => writer.set(10, 1, 100),
  (reader) => [...reader],
);

it("all members must allow a node", () =>
  inCluster(async (cluster) => {
    const nodes = [await cluster.node(), await cluster.node(), await cluster.node()] as const;
    const [first, second] = [nodes, nodes.slice(0, 2)].map((of) => new Set(of.map((n) => n.peer)));
    const allow = ({ peer }: PeerInfo): boolean =>
      first?.has(peer) === true && second?.has(peer) === true;
    const writer = await cluster.writer(defineMap("gated", keyed), { allow }, nodes[0]);
    await cluster.online(writer);
    const [both, one] = [
      await cluster.reader(defineMap("gated", keyed), { allow }, nodes[1]),
      await cluster.reader(defineMap("gated", keyed), {}, nodes[2]),
    ];
    const { version } = await writer.set(1, 100);
    await cluster.reach(version, both);
    await cluster.sleep(3_000);
    expect([[...both], [...one]]).toEqual([[[1, 100]], []]);
  }));

it("collections with equal names, versions and keys are the same collection, regardless of `allow`", () =>
  inCluster(async (cluster) => {
    const open = async (options: Opening = {}, { name = "gated", version = 1 } = {}) =>
      (await cluster.reader(defineMap(name, { ...keyed, version }), options)).group;
    const plain = await open();
    expect(await open({ allow: () => false })).toBe(plain);
    const others = [
      await open({}, { version: 2 }),
      await open({}, { name: "gated by another" }),
      await open({ key: testKey(2) }),
    ];
    expect(new Set([plain, ...others]).size).toBe(4);
  }));

const isLeader = ({ status }: Pick<Collection<unknown, unknown>, "status">): boolean =>
  status.value.role === "leader";

it("a leader without `allow` serves all nodes that know the key, until another member becomes leader", () =>
  inCluster(async (cluster) => {
    const nodes = await Promise.all(Array.from({ length: 4 }, () => cluster.node()));
    const [first, second, third, last] = nodes as [Node, Node, Node, Node];
    const invited = new Set([first, second, third].map(({ peer }) => peer));
    const allow = ({ peer }: PeerInfo): boolean => invited.has(peer);
    const careless = await cluster.writer(defineMap("gated", keyed), {}, first);
    await cluster.online(careless);
    const writer = await cluster.writer(defineMap("gated", keyed), { allow }, second);
    const other = await cluster.writer(defineMap("gated", keyed), { allow }, third);
    const stranger = await cluster.reader(defineMap("gated", keyed), {}, last);
    await cluster.online(writer, other, stranger);
    expect(isLeader(careless)).toBe(true);
    const voters = () => writer.status.value.members.filter(({ voting }) => voting);
    await cluster.until(() => voters().length === 3);
    const { version } = await writer.set(1, 100);
    await cluster.reach(version, stranger, other);
    expect([...stranger]).toEqual([[1, 100]]);
    cluster.kill(first);
    await cluster.until(() => [writer, other].some(isLeader));
    await cluster.online(writer, other);
    const { version: later } = await writer.set(2, 200);
    await cluster.reach(later, other);
    await cluster.sleep(3_000);
    expect([[...stranger], stranger.status.value.online]).toEqual([[[1, 100]], false]);
  }));

it("a member without `allow` does not give access to the others", () =>
  inCluster(async (cluster) => {
    const nodes = [await cluster.node(), await cluster.node(), await cluster.node()] as const;
    const invited = new Set(nodes.slice(0, 2).map(({ peer }) => peer));
    const allow = ({ peer }: PeerInfo): boolean => invited.has(peer);
    const writer = await cluster.writer(defineMap("gated", keyed), { allow }, nodes[0]);
    await cluster.online(writer);
    const careless = await cluster.reader(defineMap("gated", keyed), {}, nodes[1]);
    const stranger = await cluster.reader(defineMap("gated", keyed), {}, nodes[2]);
    const { version } = await writer.set(1, 100);
    await cluster.reach(version, careless);
    await cluster.sleep(3_000);
    expect([[...careless], [...stranger]]).toEqual([[[1, 100]], []]);
  }));
