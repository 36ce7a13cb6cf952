// `pnpm flood [--seconds N] [--rate N]`: a node in a process of its own, flooded by strangers, and members that use it.
// Before, the strangers flood another node of this machine, as they take processor time themselves. Prints one line of
// JSON. The times mean something on a machine that does nothing else.
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { createEchoNode, type EchoNode, EchoProtocol } from "../net/echo.ts";
import { startFloodedNode } from "../net/start-flooded-node.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "15" },
    /** Encrypted connections of strangers each second, with five silent ones beside each. */
    rate: { type: "string", default: "50" },
  },
});
const secret = "9c41e7a05d3b86f2c0178e5fb6d2a394";
const transport = libp2pTransport({ listen: [] });
const reaper = createProcessReaper("the flooded node");

/** Floods a node until the result is called. */
async function flood(addresses: readonly string[]): Promise<() => Promise<unknown>> {
  const path = fileURLToPath(new URL("flooding.ts", import.meta.url));
  const execArgv = ["--conditions=mosaik-source"];
  const child = fork(path, [values.rate, ...addresses], { execArgv });
  reaper.add(child.pid ?? 0);
  await once(child, "message");
  return () => {
    const ended = once(child, "exit");
    child.kill();
    return ended;
  };
}

const { addresses, look } = await startFloodedNode(reaper);
const memoryMiB = async (): Promise<number> => (await look()).bytes / 1024 ** 2;

/** Connects a new member, which tries until it is admitted. Returns it with the time that this took. */
async function join(): Promise<{ readonly member: EchoNode; readonly ms: number }> {
  const member = await createEchoNode({ transport, secret });
  const from = performance.now();
  const connect = (): Promise<unknown> => member.echo.context.connect(addresses[0] ?? "");
  while (!(await connect().catch(() => false))) {}
  return { member, ms: performance.now() - from };
}

/** The 99th percentile of the time for a message and its echo, and the longest time to join meanwhile. */
async function measure({ echo: { context } }: EchoNode) {
  const [peer] = context.connections.value.keys();
  if (peer === undefined) throw new Error("the member has lost its connection");
  const link = await context.open(EchoProtocol, peer);
  let answered = Promise.withResolvers<void>();
  link.listen({ message: () => answered.resolve(), closed: ({ name }) => answered.reject(name) });
  const times: number[] = [];
  const joins: number[] = [];
  const endsAt = performance.now() + Number(values.seconds) * 1_000;
  const joining = (async () => {
    while (performance.now() < endsAt) {
      const { member, ms } = await join();
      joins.push(ms);
      await member.close();
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  })();
  while (performance.now() < endsAt) {
    answered = Promise.withResolvers();
    const from = performance.now();
    link.send("hello");
    await answered.promise;
    times.push(performance.now() - from);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
  await joining;
  link.close();
  const p99Ms = times.sort((one, other) => one - other)[Math.floor(times.length * 0.99)] ?? 0;
  return { p99Ms, joinMs: Math.max(...joins) };
}

const { member } = await join();
await measure(member); // the code is compiled now
const endOther = await flood((await startFloodedNode(reaper)).addresses);
const before = { ...(await measure(member)), memoryMiB: await memoryMiB() };
await endOther();
await flood(addresses);
const during = { ...(await measure(member)), memoryMiB: await memoryMiB() };
const met = {
  memory: during.memoryMiB - before.memoryMiB <= 64,
  joins: during.joinMs <= 2_000,
  p99: during.p99Ms <= 2 * before.p99Ms,
};
process.stdout.write(`${JSON.stringify({ before, during, met })}\n`);
await member.close();
await reaper.close();
process.exit(met.memory && met.joins && met.p99 ? 0 : 1);
