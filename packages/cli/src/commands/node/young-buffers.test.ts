import { memoryUsage } from "node:process";
import { getHeapSpaceStatistics } from "node:v8";
import { countRead } from "@mosaik/primitives/system";
import { expect, it } from "vitest";
import { collectYoungBuffers } from "./young-buffers.ts";

it("frees buffers that were read and dropped, without a full collection", async () => {
  using _collecting = collectYoungBuffers();
  const before = memoryUsage().arrayBuffers;
  const pieceBytes = 64 * 1024;
  const megabytes = (bytes: number) => bytes / 1024 / 1024;
  for (let read = 0; read < 24 * 1024 * 1024; read += pieceBytes) {
    Buffer.allocUnsafeSlow(pieceBytes);
    countRead(pieceBytes);
  }
  await expect.poll(() => megabytes(memoryUsage().arrayBuffers - before)).toBeLessThan(12);
});

it("keeps the young generation small while reading leaves objects behind, but no buffers", {
  tags: "slow",
}, () => {
  using _collecting = collectYoungBuffers();
  // V8 enlarges the young generation only if some objects survive, so each round's stay until the next.
  let objects: object[] = [];
  let largestBytes = 0;
  for (let round = 0; round < 300; round++) {
    objects = Array.from({ length: 20_000 }, () => ({ round, before: objects.length }));
    countRead(256 * 1024);
    const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    largestBytes = Math.max(largestBytes, young?.space_used_size ?? Number.NaN);
  }
  expect(largestBytes).toBeLessThan(7 * 1024 * 1024);
});
