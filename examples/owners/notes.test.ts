/** @module-tag slow */
import { createTestCluster, type TestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { Doc } from "yjs";
import { followEdits, saveEdit } from "./notes.ts";

async function addEditor(cluster: TestCluster, room: string) {
  const node = await cluster.addNode();
  const doc = new Doc();
  doc.on("update", (edit: Uint8Array, origin: unknown) => {
    if (origin !== node) void saveEdit(node, room, edit);
  });
  void followEdits(node, room, doc, node.closing);
  return { node, lines: doc.getArray<string>("lines") };
}

test("editors get all edits of their room, also those of a writer that left while they were away", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, seed: 1, latencyMs: [1, 3] });
  const ann = await addEditor(cluster, "shopping");
  const bob = await addEditor(cluster, "shopping");
  const eve = await addEditor(cluster, "shopping");
  const stranger = await addEditor(cluster, "shop");
  await cluster.advance(1_000);

  cluster.partition([eve.node]);
  ann.lines.push(["milk"]);
  await cluster.advanceUntil(() => bob.lines.length === 1);
  cluster.crash(ann.node);
  await cluster.advance(3_000);
  cluster.heal();
  bob.lines.push(["bread"]);
  await cluster.advance(1_000);
  const late = await addEditor(cluster, "shopping");
  await cluster.advance(5_000);

  for (const { lines } of [bob, eve, late]) expect(lines.toArray()).toEqual(["milk", "bread"]);
  expect(stranger.lines.length).toBe(0);
});
