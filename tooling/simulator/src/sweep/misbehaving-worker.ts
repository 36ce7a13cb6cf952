// Stands in for `worker.ts` in the test of `SeedProcess`.
import type { SeedRequest } from "./seed-process.ts";

process.on("message", ({ name }: SeedRequest) => {
  if (name === "crashes") process.exit(3);
  if (name === "hangs") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  process.send?.({ faults: ["kill"] });
});
