import { type Digest, digest } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { Cluster, type ClusterNode, entryOf } from "./cluster.ts";

const kind = "stream.producer";
const stream = (number: number): Digest => digest("stream", String(number));
const offerers = (node: ClusterNode, id: Digest) =>
  node.discovery.catalog.value.offering(kind, id).map(({ peer }) => peer);

test("a withdrawn offer notifies the searches of its own node and of the others", async () => {
  const cluster = new Cluster({ seed: 1 });
  const [a, b] = [await cluster.start("a"), await cluster.start("b")];
  const offer = a.discovery.offer(kind, stream(0));
  await cluster.world.run(2_000);
  const notified: string[] = [];
  for (const node of [a, b]) {
    node.discovery.holdSearch(kind, stream(0), () => notified.push(node.name));
  }
  await cluster.world.run(1_000);
  expect(offerers(b, stream(0))).toEqual([a.peer]);
  notified.length = 0;

  offer[Symbol.dispose]();
  await cluster.world.run(1_000);
  expect(notified).toEqual(["a", "b"]);
  await cluster.close();
});

test("a peer with many offers is asked again after a restart, although its revision is the same", async () => {
  const cluster = new Cluster({ seed: 2 });
  const b = await cluster.start("b");
  /** Starts the peer with 70 offers, of which only the last differs. It does not fit into the entry. */
  const startWith = async (last: Digest): Promise<ClusterNode> => {
    const node = await cluster.start("a");
    for (let at = 0; at < 69; at++) node.discovery.offer(kind, stream(at));
    node.discovery.offer(kind, last);
    await cluster.world.run(1_000);
    return node;
  };
  const ids = [stream(100), stream(101)] as const;
  for (const id of ids) b.discovery.holdSearch(kind, id, () => offerers(b, id));
  const first = await startWith(ids[0]);
  expect(ids.map((id) => offerers(b, id))).toEqual([[first.peer], []]);
  const revision = entryOf(b, first)?.more?.get(kind)?.revision;

  cluster.kill(first);
  const second = await startWith(ids[1]);
  expect(entryOf(b, second)?.more?.get(kind)).toMatchObject({ revision });
  expect(ids.map((id) => offerers(b, id))).toEqual([[], [second.peer]]);
  await cluster.close();
});
