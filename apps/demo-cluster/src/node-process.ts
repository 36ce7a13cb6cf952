// One node of the cluster, alone in its process. It knows a network, a seed and its own tags.
import { existsSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { parseArgs } from "node:util";
import { stderrLog } from "@mosaik/cli/internal";
import { createNode, type Node, type NodeOptions, parseGroupKey } from "mosaik";
import { libp2pTransport } from "mosaik/advanced";
import { serveMetrics } from "mosaik/operations";
import { anyOf, flowOf, nameOf, Online, type Role, roles, Statuses } from "./contract.ts";
import { Command, keyVariable, type Notice } from "./messages.ts";
import { Partition } from "./partition.ts";
import { cutBy } from "./partitioned-transport.ts";
import { Reporter } from "./reporter.ts";
import type { Work } from "./roles/role.ts";
import { work } from "./roles/work.ts";
import { dataFounders, dataNodeSpaces, inBackground, spaceFounders } from "./shared-data.ts";

/** The deadline for closing the node, in milliseconds. */
const leaveTimeoutMs = 4_000;

/** How often a paused process checks whether it may go on, in milliseconds. */
const resumeCheckMs = 10;

const { values } = parseArgs({
  options: {
    network: { type: "string" },
    listen: { type: "string", default: "127.0.0.1:0" },
    seed: { type: "string", multiple: true, default: [] },
    /** The directory of a node that survives restarts. */
    data: { type: "string" },
    tag: { type: "string", multiple: true, default: [] },
    log: { type: "string", default: "error" },
    metrics: { type: "string" },
    "pause-file": { type: "string", default: "" },
  },
});

const tell = (notice: Notice): void => void process.send?.(notice);
const partition = new Partition();

async function run(): Promise<void> {
  const role = roles.find((one) => values.tag.includes(one));
  if (role === undefined || role === "dashboard") throw new RangeError("a tag must be a role");
  if (values.network === undefined) throw new RangeError("which network?");
  const node = await createNode({
    network: values.network,
    seeds: values.seed,
    tags: values.tag,
    ...(values.data === undefined ? {} : { dir: values.data }),
    ...dataOptionsOf(role),
    transport: cutBy(partition, libp2pTransport({ listen: [values.listen] })),
    log: stderrLog(values.log),
  });
  if (values.metrics !== undefined) {
    const { url } = await serveMetrics(node, { listen: values.metrics });
    console.log(`metrics: ${url}/metrics`);
  }
  const reporter = new Reporter(node);
  const statuses = node.streams.produce(Statuses, { allow: anyOf(flowOf(Statuses).to) });
  const name = nameOf(values.tag) ?? role;
  inBackground(node, node.presence.track(Online, role, name, { pid: process.pid }));
  const running = work[role]({
    node,
    reporter,
    name,
    key: parseGroupKey(process.env[keyVariable] ?? ""),
  });
  const reporting = reporter.start((status) => statuses.trySend(status));
  obey(node, running, reporting);
  tell({ kind: "listening", peer: node.peer, address: node.addresses[0] ?? "" });
  if (role === "seed") flushCompileCache();
}

/** The options that make a node a data node, or a client. */
function dataOptionsOf(role: Role): Pick<NodeOptions, "founders" | "space" | "data"> {
  if (role === "aggregator") return { founders: dataFounders };
  if (role === "data-node") return { founders: spaceFounders, space: dataNodeSpaces };
  // Recorders have a folder only for their identity.
  return { data: false };
}

/** Executes the supervisor's commands. Leaves the network at its command, or when it is gone. */
function obey(node: Node, running: Work, reporting: Disposable): void {
  const leave = async (): Promise<void> => {
    reporting[Symbol.dispose]();
    running.close();
    await node.close({ timeoutMs: leaveTimeoutMs });
    process.exit(0);
  };
  const commands: Record<Command["kind"], () => void> = {
    partition: () => partition.cut(),
    heal: () => partition.heal(),
    pause: () => blockWhileExists(values["pause-file"]),
    "stop-producing": () => running.close(),
    leave: () => void leave(),
  };
  process.on("message", (message) => commands[Command.parse(message).kind]());
  process.off("disconnect", exit).once("disconnect", () => void leave());
  process.once("SIGTERM", () => void leave());
}

/**
 * Blocks the event loop, so that connections stay open but nothing answers. SIGSTOP would do the same, but Windows
 * does not have it. A blocked process receives no commands, so it watches a file instead.
 */
function blockWhileExists(file: string): void {
  const neverChanged = new Int32Array(new SharedArrayBuffer(4));
  while (existsSync(file)) Atomics.wait(neverChanged, 0, 0, resumeCheckMs);
}

const exit = (): never => process.exit(1);

process.once("disconnect", exit);
// Ctrl-C reaches every process of the terminal; what it means is the supervisor's decision.
process.on("SIGINT", () => {});
run().catch((error: unknown) => {
  tell({ kind: "failed", reason: error instanceof Error ? error.message : String(error) });
  throw error;
});
