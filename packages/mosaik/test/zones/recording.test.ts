import { silentLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineStream } from "../../src/index.ts";
import { createTestCluster } from "../../src/testing.ts";
import { defineZone, zones } from "../../src/zones/index.ts";

const Trading = defineZone("trading", { join: ({ tags }) => tags.has("trading") });
const Orders = defineStream("orders", { schema: z.string() });
const History = defineEventLog("history", { schema: z.string() });

test.each([
  { options: {}, events: 0, problems: ["recorder.public-log"] },
  { options: { public: true }, events: 1, problems: [] },
])("a recorder with $options shows $events items of a zone to other nodes", async (expected) => {
  await using cluster = await createTestCluster({ seed: 1, dataNodes: 1, log: silentLogger });
  const member = await cluster.addNode({ tags: ["trading"], services: { zones: zones() } });
  const outsider = await cluster.addNode();
  const zone = await member.zones.join(Trading);
  member.streams.record(zone.stream(Orders), await member.open(History), {
    unknownFields: "drop",
    ...expected.options,
  });
  await zone.produce(Orders).send("a book");
  await cluster.advance(2_000);
  expect((await (await outsider.open(History)).status()).nextOffset).toBe(expected.events);
  expect(member.status.value.problems.map(({ name }) => name)).toEqual(expected.problems);
});
