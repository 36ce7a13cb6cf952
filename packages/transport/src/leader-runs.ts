import { LeaderRun, type LeaderRunInit } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "./diagnostics/problem.ts";
import { LeaderReturned } from "./problems.ts";
import type { ServiceContext } from "./service.ts";

/** The problem outlives the call that has caused it, so one reporter serves all calls. */
const reporters = new WeakMap<ServiceContext["diagnostics"], ProblemReporter>();

/**
 * Creates a run of a leader's function on a node. If the function only starts its work, the node logs an error, and has
 * a problem until a later call with the same title runs its function.
 *
 * @param isRestart - true if this call has run its function before. It may then be another call than the one at fault.
 */
export function createLeaderRun(
  { log, lifecycle, diagnostics }: Pick<ServiceContext, "log" | "lifecycle" | "diagnostics">,
  init: Omit<LeaderRunInit, "log" | "lifecycle" | "onMisuse">,
  isRestart = false,
): LeaderRun {
  const facts = { subject: init.title };
  if (!isRestart) reporters.get(diagnostics)?.clear(LeaderReturned, facts);
  const onMisuse = (error: TypeError): void => {
    const problems = reporters.get(diagnostics) ?? diagnostics.problems();
    reporters.set(diagnostics, problems);
    problems.set(LeaderReturned, facts, error.message, { error });
  };
  return new LeaderRun({ ...init, log, lifecycle, onMisuse });
}
