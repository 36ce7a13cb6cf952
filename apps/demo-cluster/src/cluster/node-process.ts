// One node of the cluster, alone in its process. It knows a network, a seed and its own tags.
import { existsSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { parseArgs } from "node:util";
import { stderrLog } from "@mosaik/cli/internal";
import { givenName } from "@mosaik/primitives/internal";
import { createNode, type Node, parseGroupKey } from "mosaik";
import { libp2pTransport } from "mosaik/advanced";
import { serveMetrics } from "mosaik/operations";
import { founders, type Role, roles } from "../app/roles.ts";
import { Command, keyVariable, type Notice } from "./messages.ts";
import { Partition } from "./partition.ts";
import { cutBy } from "./partitioned-transport.ts";

/** How long a process waits for the data nodes, in milliseconds. They start at the same time, and may be killed. */
const writeTimeoutMs = 300_000;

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
  const { network, seed: seeds, tag: tags, data: dir } = values;
  const [role, name] = [tags.find(isRole), givenName(tags)];
  if (network === undefined || role === undefined || name === undefined)
    throw new RangeError("a process needs --network, a --tag with its role, and one with its name");
  const node = await createNode({
    network,
    seeds,
    tags,
    ...(dir === undefined ? {} : { dir, founders }), // with a folder, it is a data node
    writeTimeoutMs,
    transport: cutBy(partition, libp2pTransport({ listen: [values.listen] })),
    log: stderrLog(values.log),
  });
  if (values.metrics !== undefined) {
    const { url } = await serveMetrics(node, { listen: values.metrics });
    console.log(`metrics: ${url}/metrics`);
  }
  obey(node);
  tell({ kind: "listening", peer: node.peer, address: node.addresses[0] ?? "" });
  if (role === "seed") flushCompileCache();
  try {
    await roles[role]({ node, name, key: parseGroupKey(process.env[keyVariable] ?? "") });
  } catch (error) {
    // Whatever a role waits for fails when its node closes.
    if (!node.closing.aborted) throw error;
  }
}

function isRole(tag: string): tag is Role {
  return Object.hasOwn(roles, tag);
}

/** Executes the supervisor's commands. Leaves the network at its command, or when it is gone. */
function obey(node: Node): void {
  const leave = async (): Promise<void> => {
    await node.close({ timeoutMs: leaveTimeoutMs });
    process.exit(0);
  };
  const commands: Record<Command["kind"], () => void> = {
    partition: () => partition.cut(),
    heal: () => partition.heal(),
    pause: () => blockWhileExists(values["pause-file"]),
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
