import { openSync, writeSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { RecoverAction } from "@mosaik/groups";
import { seededRandom } from "@mosaik/primitives";
import { systemClock } from "@mosaik/primitives/system";
import { createNode, type Node } from "mosaik";
import { Program, type Role, roles } from "../../../store/src/simulation/program.ts";
import { Firewall } from "./firewall.ts";
import { type Heartbeat, type Launch, type Line, machineMs, type Order } from "./messages.ts";

const heartbeatMs = 100;
/** A process whose timers are later than this counts as paused, in milliseconds. */
const latenessMsMax = 250;
/** The mean pause between two operations of a role, in milliseconds. */
const pauseMs = 400;

/** What differs between a data node and a process of clients. */
interface Running {
  describe(): Omit<Heartbeat, "at">;
  obey(order: Order): Promise<void>;
  close(): Promise<unknown>;
}

/** Runs a data node or some clients with the default options, until SIGTERM closes them. */
export async function runProcess(launch: Launch): Promise<void> {
  const firewall = new Firewall();
  firewall.block(launch.blocked);
  const now = (): number => machineMs() - launch.originMs;
  const starting = launch.kind === "data node" ? runDataNode(launch) : runClients(launch, now);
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

async function runDataNode(launch: Launch & { kind: "data node" }): Promise<Running> {
  const { network, secret, seeds, dir, founders, port } = launch;
  const listen = [`127.0.0.1:${port}`];
  const node = await createNode({
    network,
    secret,
    seeds,
    listen,
    dir,
    founders,
  });
  const { dataNode } = node;
  if (dataNode === undefined) throw new Error("a node with a folder is not a data node");
  return {
    describe: () => {
      const { online, state, reason, role, term, instance, alarms } = dataNode.group.status.value;
      const status = { online, state, reason, role, term, instance, settled: dataNode.settled };
      return { isWriting: false, dataNode: { ...status, alarms: alarms.map((one) => one.reason) } };
    },
    obey: async ({ kind }) => {
      if (kind !== "recover") return;
      await using inspection = await node.diagnostics.inspect(node.peer);
      await inspection.act(RecoverAction, { group: dataNode.group.id });
    },
    close: () => node.close(),
  };
}

async function runClients(
  launch: Launch & { kind: "clients" },
  now: () => number,
): Promise<Running> {
  const { network, secret, seeds } = launch;
  const journal = openSync(launch.journal, "a");
  // A synchronous append is there even if the process is killed next, and puts the events of all processes in order.
  const report = (line: Line): void => void writeSync(journal, `${JSON.stringify(line)}\n`);
  onStall(now, (from, to) => {
    for (const { number } of launch.clients) report({ kind: "stall", process: number, from, to });
  });
  const nodes = await Promise.all(
    launch.clients.map(({ port }) =>
      createNode({ network, secret, seeds, listen: [`127.0.0.1:${port}`] }),
    ),
  );
  const random = seededRandom(launch.seed);
  // A program that has rested never writes again, so a new one takes over. Each needs a life of its own for its tags.
  let life = launch.life * 1_000;
  const play = (isPlayed: (role: Role) => boolean): Program[] =>
    launch.clients.map((client, at) => {
      const node = nodes[at] as Node; // there is one for each client
      const setting = { node, clock: systemClock, random, now, pauseMs, report };
      return new Program(
        { ...setting, process: client.number, life: ++life },
        client.roles.filter(isPlayed),
      );
    });
  const isWriter = (role: Role): boolean => roles.indexOf(role) < roles.indexOf("elect");
  const standing = play((role) => !isWriter(role));
  let writers: Program[] = [];
  return {
    describe: () => ({ isWriting: writers.length > 0 }),
    obey: async ({ kind }) => {
      if (kind === "write" && writers.length === 0) writers = play(isWriter);
      if (kind !== "rest") return;
      await Promise.all(writers.map((program) => program.rest()));
      writers = [];
    },
    close: () => {
      for (const program of [...standing, ...writers]) program.stop();
      return Promise.all(nodes.map((node) => node.close()));
    },
  };
}

/** Reports each time in which this process did not run its timers, because it was stopped or the machine was busy. */
function onStall(now: () => number, report: (from: number, to: number) => void): void {
  let last = now();
  setInterval(() => {
    const from = last;
    last = now();
    // The stall is over once the other timers that were due have run, too.
    if (last - from > heartbeatMs + latenessMsMax) setImmediate(() => report(from, now()));
  }, heartbeatMs);
}
