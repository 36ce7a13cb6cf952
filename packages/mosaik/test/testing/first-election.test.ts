import { noMachine } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { createGroupKey } from "mosaik";
import { createTestNode } from "mosaik/testing";
import { expect, it } from "vitest";

const hourMs = 3_600_000;

it.each([{}, { bootstrapDelayMs: 40_000 }])(
  "a group with the timings %o elects its first leader before time is skipped",
  async (timings) => {
    await using node = await createTestNode();
    const options = { key: createGroupKey(), storage: memoryStorage(), founders: 1, timings };
    const group = await node.groups.join(noMachine, options);
    await node.advance(hourMs);
    expect(group.status.value.role).toBe("leader");
  },
);

it("a group whose founders never come does not keep a year from being skipped", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  const options = { key: createGroupKey(), storage: memoryStorage(), founders: 3 };
  const group = await node.groups.join(noMachine, options);
  await node.advance(365 * 24 * hourMs);
  expect(group.status.value.leader).toBeUndefined();
});
