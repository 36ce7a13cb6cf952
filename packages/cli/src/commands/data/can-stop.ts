import { unknownNodeReason } from "mosaik/internal";
import { watchNetwork } from "mosaik/operations";
import { type InspectFlags, timeoutDefaultMs } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { readKeyOf } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { notice, Printer } from "../../output/printer.ts";

/** Waits until writes would go on without a data node; exits with 7 if `--timeout` expires first. An unknown name is `NOT_FOUND`. */
export async function canStop(
  environment: Environment,
  name: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async ({ node, signal }) => {
    using watch = watchNetwork(node, { readKey: await readKeyOf(environment, options) });
    const timeoutMs = options.timeout ?? timeoutDefaultMs;
    if (printer.format === "table")
      notice(environment, options, `waiting until the data nodes can do without ${name}`);
    const obstacle = await watch.whyNotStop(name, { timeoutMs, signal });
    if (obstacle === unknownNodeReason(name))
      throw new CliError("NOT_FOUND", obstacle, { hint: "list the nodes with mosaik peers ls" });
    if (obstacle !== undefined) {
      throw new CliError("UNHEALTHY", `do not stop ${name}: ${obstacle}`, {
        hint: "see the data nodes with mosaik data status, and their problems with mosaik doctor",
      });
    }
    printer.one({ name, canStop: true }, () => [[{ text: `${name} can be stopped now` }]]);
  });
}
