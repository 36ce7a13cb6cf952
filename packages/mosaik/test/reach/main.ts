// Prints what works between two nodes without options: `pnpm reach`.
import { missingNamespaces } from "./networks.ts";
import { callIntoPrivateNetwork } from "./private-network.ts";
import { stopOnlySeed } from "./published-ports.ts";
import { restartSeeds } from "./restart-seeds.ts";
import { crowdSize, type Exchange, situations, tryCrowd, tryReach } from "./try-reach.ts";

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const missing = missingNamespaces();
const columns: readonly Exchange[] = ["stream", "call", "group"];

if (missing !== undefined) print(`skipped: this machine has no network namespaces (${missing})`);
else {
  const line = (cells: readonly unknown[]): void =>
    print(cells.map((cell, at) => String(cell).padEnd(at === 0 ? 28 : 10)).join(""));
  line(["ms until", ...columns, "direct"]);
  const chosen = process.argv.slice(2);
  for (const name of Object.keys(situations) as (keyof typeof situations)[]) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    const { exchanges, directMs = "relay" } = await tryReach(name, 120_000, true);
    line([name, ...columns.map((column) => exchanges[column] ?? "no"), directMs]);
  }
  if (chosen.length === 0 || chosen.includes("restarts")) {
    for await (const { event, ms } of restartSeeds()) line([event, `all works after ${ms} ms`]);
  }
  if (chosen.length === 0 || chosen.includes("ports")) {
    line(["the only seed has stopped", `all works after ${await stopOnlySeed()} ms`]);
  }
  if (chosen.length === 0 || chosen.includes("private")) {
    line([
      "fifth node behind one NAT",
      `answers after ${await callIntoPrivateNetwork(120_000)} ms`,
    ]);
  }
  if (chosen.length === 0 || chosen.includes("crowd")) {
    const received = await tryCrowd(600_000);
    print(`${received} of ${crowdSize} consumers receive from a producer behind a NAT`);
  }
}
