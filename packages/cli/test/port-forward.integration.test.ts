import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { createNode, defineMap, defineStream } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";

const network = "forwarded";
const secret = "acf34345b4d512bec12999285075b726";

/** Passes connections on to a port, or without one leaves them unanswered, as a firewall does. */
async function startProxy(port?: () => number) {
  const sockets: Socket[] = [];
  const keep = (socket: Socket): Socket => {
    sockets.push(socket);
    return socket.setNoDelay().on("error", () => {});
  };
  const server = createServer((front) => {
    keep(front);
    if (port) front.pipe(keep(connect(port(), "127.0.0.1"))).pipe(front);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const reset = (): void => {
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  const close = (): void => {
    reset();
    server.close();
  };
  onTestFinished(close);
  const { port: own } = server.address() as AddressInfo; // it listens on TCP
  return { port: own, address: `127.0.0.1:${own}`, reset, close };
}

test("a client and the status command work through a port that leads to one of three data nodes", async () => {
  const firewall = await startProxy();
  const nodes = [];
  const seeds: string[] = [];
  let lastPort = 0;
  while (nodes.length < 3) {
    const free = await startProxy();
    free.close();
    const options = { listen: [free.address], announce: [firewall.address], seeds: [...seeds] };
    const node = await createNode({
      network,
      secret,
      mdns: false,
      data: "memory",
      founders: 3,
      ...options,
    });
    onTestFinished(() => node.close());
    nodes.push(node);
    seeds.push(free.address);
    lastPort = free.port;
  }
  const forward = await startProxy(() => lastPort);
  await using client = await createNode({ network, secret, listen: [], seeds: [forward.address] });
  const counts = await client.open(defineMap("counts", { schema: z.number() }));
  await counts.set("n", 1);
  forward.reset();
  await counts.set("n", 2);

  const args = ["status", "--json", "--network", network, "--seed", forward.address];
  const status = async () =>
    JSON.parse((await invoke(args, { env: { MOSAIK_SECRET: secret } })).out);
  expect(await status()).toMatchObject({
    state: "healthy",
    summary: expect.stringMatching(/^4 nodes/),
    groups: [{ voters: 3, present: 3 }],
  });
  nodes[0]?.streams.consume(defineStream("alarms"));
  expect(await status()).toMatchObject({ problems: [{ title: "alarms has no producer" }] });
});
