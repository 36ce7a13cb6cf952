import { openSync, writeSync } from "node:fs";
import { flushCompileCache } from "node:module";
import type { GroupStatus } from "@mosaik/groups";
import { RecoverAction } from "@mosaik/groups/internal";
import { createNode, isMosaikError } from "mosaik";
import { Firewall } from "./firewall.ts";
import {
  type Heartbeat,
  type Launch,
  type Line,
  machineMs,
  type Order,
  type Replica,
  type Running,
} from "./messages.ts";

const heartbeatMs = 250;
/** How often a process of clients looks whether its timers are late, in milliseconds. */
const stallCheckMs = 100;
/** A process whose timers are later than this counts as paused, in milliseconds. */
const latenessMsMax = 250;

/** How long a data node may be away before it is replaced, in milliseconds. The default would make a lost disk cost minutes. */
const replaceAfterMs = 20_000;

/** Runs the nodes of a process with otherwise default options, until SIGTERM closes them. */
export async function runProcess(launch: Launch): Promise<void> {
  const firewall = new Firewall();
  firewall.block(launch.blocked);
  const now = (): number => machineMs() - launch.originMs;
  const starting = start(launch, now);
  process.on("message", async (order: Order) => {
    if (order.kind === "block") firewall.block(order.ports);
    else await (await starting).obey(order);
  });
  const running = await starting;
  process.once("SIGTERM", () => running.close().then(() => process.exit(0)));
  flushCompileCache(); // a killed process leaves none by itself
  setInterval(() => {
    const heartbeat: Heartbeat = { at: now(), ...running.describe() };
    process.send?.(heartbeat);
  }, heartbeatMs);
}

async function start(launch: Launch, now: () => number): Promise<Running> {
  const journal = openSync(launch.journal, "a");
  // A synchronous append is there even if the process is killed next, and puts the events of all processes in order.
  const report = (line: Line): void => void writeSync(journal, `${JSON.stringify(line)}\n`);
  if (launch.kind === "data node") return runDataNode(launch, now, report);
  // Each kind loads only its own programs, because starting processes takes much of the soak's processor time.
  if (launch.kind === "clients") {
    const { runClients } = await import("./clients.ts");
    onStall(now, (from, to) => {
      for (const { number } of launch.clients) report({ kind: "stall", process: number, from, to });
    });
    return runClients(launch, now, report);
  }
  const { flood } = await import("./workloads/greedy.ts");
  const { network, secret, seeds } = launch;
  const node = await createNode({ network, secret, seeds, listen: [] });
  void flood(node, launch.flood, report); // an error ends the process, and thereby the soak
  return { describe: () => ({ isWriting: true }), obey: async () => {}, close: () => node.close() };
}

async function runDataNode(
  launch: Launch & { kind: "data node" },
  now: () => number,
  report: (line: Line) => void,
): Promise<Running> {
  const { network, secret, seeds, dir, founders, spaces, port } = launch;
  const listen = [`127.0.0.1:${port}`];
  const node = await createNode({
    network,
    secret,
    seeds,
    listen,
    dir,
    founders,
    replicas: founders,
    space: spaces,
    tuning: { data: { replaceAfterMs } },
  });
  const { dataNode } = node;
  if (dataNode === undefined) throw new Error("a node with a folder is not a data node");
  const closing = new AbortController();
  if (launch.hasPulse) {
    const { pulseOfDataNode } = await import("./workloads/pulse.ts");
    const player = { node, process: port, closing: closing.signal, now, report };
    pulseOfDataNode(player, launch).catch((error: unknown) => {
      if (!closing.signal.aborted) throw error; // it ends the process, and thereby the soak
    });
  }
  let leaving: "no" | "asked" | "done" = "no";
  return {
    describe: () => {
      const holds = Object.fromEntries(
        Array.from(dataNode.spaces, ([space, { group }]) => [space, replicaOf(group.status.value)]),
      );
      const hasLeft = leaving === "done";
      const settled = dataNode.settled && (!launch.hasPulse || node.groups.settled);
      return { isWriting: false, dataNode: { settled, hasLeft, holds } };
    },
    obey: async ({ kind }) => {
      if (kind === "recover") {
        await using inspection = await node.diagnostics.inspect(node.peer);
        for (const { group } of dataNode.spaces.values())
          await inspection.act(RecoverAction, { group: group.id });
      } else if (kind === "leave" && leaving === "no") {
        leaving = "asked";
        try {
          await dataNode.leave();
          leaving = "done";
        } catch (error) {
          if (!isMosaikError(error)) throw error;
          process.stderr.write(`leave() has failed: ${error}\n`);
          leaving = "no";
        }
      }
    },
    close: () => {
      closing.abort();
      return node.close();
    },
  };
}

function replicaOf(status: GroupStatus): Replica {
  const { online, state, reason, instance, alarms, role, term, members, settings } = status;
  const replica = {
    online,
    state,
    reason,
    instance,
    machineVersion: status.machineVersion,
    alarms: alarms.map((one) => one.reason),
  };
  if (role !== "leader" || settings === undefined) return replica;
  const voters = members.filter(({ voting, bonded }) => voting && bonded).length;
  return { ...replica, leads: { term, voters, target: settings.maxVoters } };
}

/** Reports each time in which this process did not run its timers, because it was stopped or the machine was busy. */
function onStall(now: () => number, report: (from: number, to: number) => void): void {
  let last = now();
  setInterval(() => {
    const from = last;
    last = now();
    // The stall is over once the other timers that were due have run, too.
    if (last - from > stallCheckMs + latenessMsMax) setImmediate(() => report(from, now()));
  }, stallCheckMs);
}
