import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { readKeyOf } from "../network/inspect.ts";
import { withNode } from "../network/join.ts";
import { hasColor } from "../output/printer.ts";
import { showDashboard } from "../terminal/dashboard.ts";

/** Options of `top`. */
export type TopOptions = InspectFlags & { readonly every?: number | undefined };

/** Shows a live dashboard of the network until the user quits. */
export async function top(environment: Environment, options: TopOptions): Promise<void> {
  const { stdin: input, stdout: output } = environment;
  if (output.isTTY !== true || input.isTTY !== true || !("setRawMode" in input)) {
    const hint = "mosaik peers ls --watch";
    throw new CliError("USAGE", "top needs a terminal", { hint });
  }
  await withNode(environment, options, async ({ node, signal }) => {
    await showDashboard(node, {
      // The check above has shown that both streams belong to a terminal.
      input: input as NodeJS.ReadStream,
      output: output as NodeJS.WriteStream,
      color: hasColor(environment, options),
      readKey: await readKeyOf(environment, options),
      everyMs: options.every,
      signal,
    });
  });
}
