import { describe, expect, test } from "vitest";
import { peerLimits } from "../../src/config.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { type Change, call, type SubscribeOptions } from "../../src/internal.ts";
import { type Client, inCluster } from "../cluster.ts";

const files = { name: "files", kind: "map", codec: "raw", space: "default" };
const put = (key: string, bytes = 1) =>
  call(files, putEntry, { key, value: new Uint8Array(bytes) });

/** Subscribes, and collects the keys of each delivery. */
function follow({ data }: Client, options: SubscribeOptions = {}): (string[] | "resync")[] {
  const seen: (string[] | "resync")[] = [];
  const keyOf = (change: Change): string => (change.kind === "cleared" ? "" : change.key);
  data.client.subscribe(files, options, {
    changes: (changes) => changes.length > 0 && seen.push(changes.map(keyOf)),
    resync: () => seen.push("resync"),
    failed: () => {},
  });
  return seen;
}

describe("a subscription to changes", () => {
  test("gets the changes of one write together, even if they need several messages", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes();
      const node = await cluster.client();
      const [all, ofPrefix] = [follow(node), follow(node, { prefix: "b" })];
      await node.data.client.write([put("a", 100_000), put("b", 100_000), put("c", 100_000)]);
      expect(all).toEqual([["a", "b", "c"]]);
      expect(ofPrefix).toEqual([["b"]]);
    }));

  test(
    "resumes after a version, and gets a resync for a version that is too old or does not exist",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes();
        const node = await cluster.client();
        const { version } = await node.data.client.write([put("a")]);
        await node.data.client.write([put("b")]);
        const seen = [version, 1, version + 1_000].map((after) => follow(node, { after }));
        await cluster.until(() => seen.every((one) => one.length > 0));
        expect(seen).toEqual([[["b"]], ["resync"], ["resync"]]);
      }),
  );

  test("beyond a peer's share of the same keys catches up by itself, and gets every change once", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const all = Array.from({ length: peerLimits.sameWatches + 10 }, () => follow(node));
      await node.data.list();
      await node.data.client.write([put("a")]);
      await node.data.client.write([put("b")]);
      await cluster.until(() => all.every((seen) => seen.flat().length >= 2));
      expect(new Set(all.map((seen) => seen.flat().join()))).toEqual(new Set(["a,b"]));
    }));

  test(
    "that does not read holds up no writer, and is told that it has missed changes",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes(1);
        const [writer, reader] = [await cluster.client(), await cluster.client()];
        const seen = follow(reader);
        await reader.data.list();
        cluster.memory.freeze(reader.peer);
        for (let round = 0; round < 60; round++)
          await writer.data.client.run(put("large", 400_000));
        cluster.memory.thaw(reader.peer);
        await cluster.until(() => seen.includes("resync"));
        await writer.data.client.run(put("last"));
        await cluster.until(() => seen.at(-1) !== "resync");
        expect(seen.at(-1)).toEqual(["last"]);
        expect(seen.length).toBeLessThan(20);
      }),
  );
});
