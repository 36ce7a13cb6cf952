import { networkId } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { createTestCluster } from "../src/testing.ts";

test("nodes share `network` and `networkId`, and have no `id` or `name` to mistake for `peer`", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];
  expect(one.peer).not.toBe(other.peer);
  expect(one.network).toBe(other.network);
  expect(one.networkId).toBe(networkId(other.network));
  expect(["peer", "id", "name"].filter((property) => property in one)).toEqual(["peer"]);
});
