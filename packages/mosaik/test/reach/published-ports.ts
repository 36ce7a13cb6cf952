import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Internet } from "./networks.ts";
import { healsWithinMs, Programs, startsWithinMs } from "./restart-seeds.ts";

const port = 4180;

/**
 * Starts three data nodes behind published ports, without `announce`, and stops the first, which is their only seed.
 * Returns after how many milliseconds the other two had called each other, received each other's streams, and written.
 *
 * @throws if that takes more than 30 seconds.
 */
export async function stopOnlySeed(): Promise<number> {
  const internet = new Internet("IPv4");
  const root = mkdtempSync(join(tmpdir(), "mosaik-ports-"));
  const programs = new Programs();
  try {
    const seed = internet.hostBehindPublishedPort(port);
    const options = { listen: [`0.0.0.0:${port}`], seeds: [`${internet.addressOf(seed)}:${port}`] };
    const start = (name: string, host = internet.hostBehindPublishedPort(port)) =>
      programs.start(name, host, { ...options, dir: join(root, name) });
    await Promise.all([start("db-1", seed), start("db-2"), start("db-3")]);
    await programs.exchange(["db-1", "db-2", "db-3"], "the start", startsWithinMs);

    await programs.stop("db-1", "SIGTERM");
    const from = performance.now();
    await programs.exchange(["db-2", "db-3"], "the only seed has stopped", healsWithinMs);
    return Math.round(performance.now() - from);
  } finally {
    await programs.close();
    internet.close();
    rmSync(root, { recursive: true });
  }
}
