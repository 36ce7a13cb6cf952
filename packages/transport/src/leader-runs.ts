import { LeaderRun, type LeaderRunInit } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "./diagnostics/problem.ts";
import { LeaderReturned } from "./problems.ts";
import type { ServiceContext } from "./service.ts";

/** The problem outlives the call that has caused it, so one reporter serves all calls. */
const reporters = new WeakMap<ServiceContext["diagnostics"], ProblemReporter>();

/**
 * Creates a run of a leader's function on a node. If the function only starts its work, the node logs an error, and has
 * a problem until a function with the same title runs again.
 */
export function createLeaderRun(
  { log, lifecycle, diagnostics }: Pick<ServiceContext, "log" | "lifecycle" | "diagnostics">,
  init: Omit<LeaderRunInit, "log" | "lifecycle" | "onMisuse">,
): LeaderRun {
  const facts = { subject: init.title };
  reporters.get(diagnostics)?.clear(LeaderReturned, facts);
  const onMisuse = (error: TypeError): void => {
    const problems = reporters.get(diagnostics) ?? diagnostics.problems();
    reporters.set(diagnostics, problems);
    problems.set(LeaderReturned, facts, error.message, { error });
  };
  return new LeaderRun({ ...init, log, lifecycle, onMisuse });
}
