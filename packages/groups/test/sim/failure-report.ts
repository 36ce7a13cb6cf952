import { type SimOptions, Simulation } from "./simulation.ts";

const linesMax = 120;
/** Messages that are too frequent to be useful here. */
const frequent = / (heartbeat|heartbeat-reply|hello|fetch|fetch-reply|snapshot-chunk) /;

/**
 * A readable report of a failed plan: the last events, how to repeat it, and the line for the
 * regressions.
 */
export async function failureReport(options: SimOptions): Promise<string[]> {
  const lines: string[] = [];
  const onTrace = (line: string): void => {
    if (frequent.test(line)) return;
    lines.push(line);
    if (lines.length > 2 * linesMax) lines.splice(0, linesMax);
  };
  const simulation = new Simulation({ ...options, onTrace });
  const { violation, injections } = await simulation.run();
  const { swarm: _, onTrace: __, ...plan } = options;
  return [
    `seed ${plan.seed}: ${violation}`,
    ...injections.map(
      ({ label, fault, atMs }) => `  injection ${label}: ${fault} at ${atMs.toFixed(1)}`,
    ),
    ...lines.slice(-linesMax).map((line) => `  ${line}`),
    ...simulation.nodes.map((node) => `  ${node.describe()}`),
    `to repeat it: pnpm sim raft --plan '${JSON.stringify(plan)}' --trace`,
    `for regressions.ts: ${JSON.stringify(plan)},`,
  ];
}
