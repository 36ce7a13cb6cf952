import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { firstNode } from "./first-node.ts";

test("a restarted first node in memory loses no confirmed write", async () => {
  expect(await simulate([firstNode], 1)).toMatchObject({ violations: [], errors: [] });
});
