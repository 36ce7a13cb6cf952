// The program of a `SeedProcess`. An error that escapes from a seed ends it, which the sweep reports as a failure.
import type { SeedRequest } from "./seed-process.ts";
import { targetNamed } from "./targets.ts";

process.on("disconnect", () => process.exit());
process.on("message", async ({ name, seed }: SeedRequest) => {
  process.send?.(await targetNamed(name).run(seed));
});
