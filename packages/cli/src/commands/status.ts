import { commandVerdict, formatDuration } from "mosaik/internal";
import type { NetworkHealth, NodeReport } from "mosaik/operations";
import { serveVerdict, watchNetwork } from "mosaik/operations";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { Exit, exitCodes } from "../errors.ts";
import { readKeyOf } from "../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../network/join.ts";
import { notice, Printer } from "../output/printer.ts";
import { explainWait } from "../output/progress.ts";
import { whenTerminated } from "../output/repeat.ts";
import { stateSpan } from "../terminal/overview.ts";

/** Assesses the network once, with whatever its nodes have answered within `--timeout`. */
export async function assessOnce(
  environment: Environment,
  options: InspectFlags,
  { node, signal }: NodeSession<CliNode>,
): Promise<NetworkHealth & { readonly reports: readonly NodeReport[] }> {
  const readKey = await readKeyOf(environment, options);
  using watch = watchNetwork(node, { readKey, everyMs: commandVerdict.everyMs });
  const timeoutMs = options.timeout ?? commandVerdict.timeoutMs;
  using _ = explainWait(
    environment,
    options,
    `waiting up to ${formatDuration(timeoutMs)} for every node to answer, and to see if a problem lasts`,
  );
  const health = await watch.settle({ timeoutMs, signal });
  return { ...health, reports: watch.reports };
}

/** Serves the verdict as metrics until interrupted. */
async function serveStatus(
  environment: Environment,
  options: InspectFlags,
  { node, signal }: NodeSession<CliNode>,
  address: string,
): Promise<void> {
  const readKey = await readKeyOf(environment, options);
  await using server = await serveVerdict(node, { listen: address, readKey });
  notice(
    environment,
    options,
    `serving the problems as Prometheus metrics at ${server.url}/metrics`,
  );
  await whenTerminated(signal);
}

/**
 * Prints the health of the network in one line; exits with 7 unless it is healthy. Notices do not count.
 *
 * Like `doctor`, it waits out the grace periods of the problems that it sees first, which last up to 15 seconds. A
 * doubt that remains at `--timeout`, by default 30 seconds, counts as a problem, so a short limit can cause a false
 * alarm. A problem that has ended no longer counts, but `mosaik top` and the inspector list it for an hour.
 */
export async function showStatus(
  environment: Environment,
  options: InspectFlags & { readonly metrics?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async (session) => {
    if (options.metrics !== undefined) {
      return serveStatus(environment, options, session, options.metrics);
    }
    const health = await assessOnce(environment, options, session);
    const { state, summary, problems, groups, roles } = health;
    const titles = problems.map(({ title }) => title);
    const text = (state === "healthy" ? [summary, ...titles] : titles).join("; ");
    const described = problems.map(({ id, endedAt, causedBy, ...problem }) => problem);
    printer.one(
      { state, summary, problems: described, groups, roles },
      () => [[{ text: state, style: stateSpan(health).style }, { text: `: ${text}` }]],
      `${state}: ${text}`,
    );
    // The title does not say that this command lacks a key, and would make people look for a fault in the nodes.
    const refusal = problems.find(({ id }) => id === "access refused");
    if (refusal !== undefined) notice(environment, options, `hint: ${refusal.remedy}`);
    if (state !== "healthy") throw new Exit(exitCodes.unhealthy);
  });
}
