import { randomBytes } from "node:crypto";
import { parseArgs } from "node:util";
import { logLevels } from "@mosaik/cli/internal";
import type { ClusterInit } from "./cluster/cluster.ts";

/** Arguments of the demo. */
export type Arguments =
  | { readonly kind: "help" }
  /** The arguments are wrong, for this reason. */
  | { readonly kind: "misuse"; readonly reason: string }
  | {
      readonly kind: "run";
      /** True if the story plays even where there is a terminal. */
      readonly headless: boolean;
      readonly json: boolean;
      readonly network: string;
      readonly counts: ClusterInit["counts"];
      readonly log: string;
      readonly metrics: boolean;
    };

/** The help text. */
export const usage = `Starts a cluster of mosaik nodes on this machine, each in its own process.
On a terminal it shows a live dashboard, in which you can kill, pause and cut off nodes.
Without a terminal, or with --headless, it plays a story of joins and faults, checks and
times each step, and exits with 1 if a check fails.

Usage: demo [options]

  --headless           play the story even on a terminal
  --json               print the result as one line of JSON, and everything else to stderr
  --sensors <n>        number of sensors, 4 to 32 (default: 4)
  --aggregators <n>    number of aggregators, which are the data nodes, 3 to 7 (default: 3)
  --metrics            serve Prometheus metrics from every node, and print the addresses
  --network <name>     name of the network (default: a random name)
  --log <level>        log level of the nodes: error, warn, info or debug (default: error)
  --help               print this help
`;

/** Understands a command line, without the program's own name. */
export function readArguments(args: readonly string[]): Arguments {
  const options = {
    headless: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    sensors: { type: "string", default: "4" },
    aggregators: { type: "string", default: "3" },
    metrics: { type: "boolean", default: false },
    network: { type: "string" },
    log: { type: "string", default: "error" },
    help: { type: "boolean", short: "h", default: false },
  } as const;
  try {
    const { values } = parseArgs({ args: [...args], options });
    if (values.help) return { kind: "help" };
    if (!logLevels.includes(values.log))
      throw new RangeError(`unknown --log "${values.log}": expected ${logLevels.join(", ")}`);
    return {
      kind: "run",
      headless: values.headless || values.json,
      json: values.json,
      network: values.network ?? `demo-${randomBytes(4).toString("hex")}`,
      counts: {
        sensor: whole("--sensors", values.sensors, 4, 32),
        aggregator: whole("--aggregators", values.aggregators, 3, 7),
        recorder: 1,
        worker: 2,
      },
      metrics: values.metrics,
      log: values.log,
    };
  } catch (error) {
    return { kind: "misuse", reason: error instanceof Error ? error.message : String(error) };
  }
}

function whole(option: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new RangeError(`${option} takes a whole number from ${min} to ${max}, not '${text}'`);
}
