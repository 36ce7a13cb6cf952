import { memoryUsage } from "node:process";
import { expect, it } from "vitest";
import { countRead } from "./young-buffers.ts";

it("frees buffers that were read and dropped, without a full collection", async () => {
  const before = memoryUsage().arrayBuffers;
  const pieceBytes = 64 * 1024;
  const megabytes = (bytes: number) => bytes / 1024 / 1024;
  for (let read = 0; read < 24 * 1024 * 1024; read += pieceBytes) {
    Buffer.allocUnsafeSlow(pieceBytes);
    countRead(pieceBytes);
  }
  await expect.poll(() => megabytes(memoryUsage().arrayBuffers - before)).toBeLessThan(12);
});
