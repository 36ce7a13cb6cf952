import type { ListFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { Printer } from "../output/printer.ts";
import { pause } from "../output/repeat.ts";
import { type ClientNode, type NodeSession, withNode } from "./join.ts";

const everyMsDefault = 2_000;
/** Clears the screen and moves the cursor to the top left. */
const clear = "\u001b[2J\u001b[H";

/**
 * Joins the network and runs `print` once, or with `--watch` repeatedly until interrupted, replacing
 * the previous output on a terminal.
 */
export async function showListing(
  environment: Environment,
  options: ListFlags,
  print: (session: NodeSession<ClientNode>, printer: Printer) => Promise<void>,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    if (options.watch === undefined) return print(session, printer);
    const everyMs = options.watch === true ? everyMsDefault : options.watch;
    for (;;) {
      if (printer.format === "table" && environment.stdout.isTTY === true)
        environment.stdout.write(clear);
      await print(session, printer);
      await printer.drained();
      await pause(everyMs, environment.signal);
    }
  });
}
