import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@mosaik/testing/internal/processes";
import { createNode, defineMap, defineStream } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";
import { pageAt } from "./page.ts";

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
  // With an IP address of this machine, commands would wait for the firewall until their dial has timed out.
  const host = port ? "127.0.0.1" : "localhost";
  return { address: `${host}:${own}`, reset };
}

test("a client and the status command work through a port that leads to one of three data nodes", async () => {
  const firewall = await startProxy();
  const nodes = [];
  const seeds: string[] = [];
  let lastPort = 0;
  while (nodes.length < 3) {
    lastPort = await freePort();
    const address = `localhost:${lastPort}`;
    const options = { listen: [address], announce: [firewall.address], seeds: [...seeds] };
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
    seeds.push(address);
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

test("commands and the inspector use a data node that only their seed can reach", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-forward-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { MOSAIK_NETWORK: network, MOSAIK_SECRET: secret, MOSAIK_TIMEOUT: "1m" };
  /** Runs a command until the test ends, and returns the first event that it prints. */
  const keepRunning = (...args: string[]) =>
    new Promise<{ addresses: string[]; url: string }>((resolve, reject) => {
      const stop = new AbortController();
      const onOut = (text: string) => resolve(JSON.parse(text));
      const running = invoke([...args, "-o", "ndjson"], { env, cwd, signal: stop.signal, onOut });
      running.then(({ err }) => reject(new Error(err)), reject);
      onTestFinished(async () => {
        stop.abort();
        await running;
      });
    });
  const { addresses: seeds } = await keepRunning(
    "node",
    "--data",
    "none",
    "--listen",
    "127.0.0.1:0",
  );
  const firewall = await startProxy();
  const hidden = { listen: ["127.0.0.1:0"], announce: [firewall.address] };
  const dir = join(cwd, "data");
  await using node = await createNode({ network, secret, seeds, dir, founders: 1, ...hidden });
  const forward = await startProxy(() => Number(seeds[0]?.split(":")[1]));
  const seed = ["--seed", forward.address];
  const mosaik = async (...args: string[]) => {
    const { exitCode, err } = await invoke([...args, ...seed], { env, cwd });
    expect(exitCode, err).toBe(0);
  };

  // This is more than a tunnel sends without new credit.
  const files = await node.open(defineMap("files", { schema: z.string() }));
  const contents = Array.from({ length: 16 }, () => randomBytes(150_000).toString("base64"));
  await Promise.all(contents.map((content, at) => files.set(`file-${at}`, content)));
  await mosaik("data", "backup", "saved");
  await mosaik("collections", "set", "files", "file-0", '"changed"');
  expect(await files.get("file-0")).toBe("changed");
  await mosaik("data", "restore", "saved", "--yes");
  expect(await files.get("file-0")).toBe(contents[0]);

  const alarms = node.streams.consume(defineStream("alarms"));
  const alarm = alarms[Symbol.asyncIterator]().next();
  await mosaik("streams", "pub", "alarms", '"fire"', "--announce", firewall.address);
  expect((await alarm).value).toBe("fire");

  writeFileSync(join(cwd, "index.html"), "the page");
  const { url } = await keepRunning("inspect", "--no-open", "--port", "0", "--page", cwd, ...seed);
  const page = pageAt((await fetch(url)).url);
  const action = { peer: node.peer, name: "logs.switch", version: 1, input: { namespaces: "" } };
  expect(await page.call("node.act", action)).toMatchObject({ ok: true });
});
