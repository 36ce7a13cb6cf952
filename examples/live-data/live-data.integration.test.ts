import { getEventListeners, once } from "node:events";
import { createServer, type RequestListener, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";
import { freePort } from "@mosaik/testing/internal/processes";
import { createClient } from "graphql-ws";
import { createNode, silentLogger } from "mosaik";
import { chromium } from "playwright";
import { expect, onTestFinished, test } from "vitest";
import { chromiumFlags, findChromium } from "../../tooling/scripts/browser/chromium.ts";
import { killExamples, startExample } from "../start-example.ts";
import { serveGraphql } from "./graphql.ts";
import { signalOf } from "./signal-of.ts";

const executablePath = findChromium();
const eventually = <Value>(read: () => Value) =>
  expect.poll(read, { timeout: 180_000, interval: 200 });

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A model whose answers the test writes, so that no answer ends before its fault. */
async function startModel() {
  const calls: ServerResponse[] = [];
  const url = await serve((_, response) => calls.push(response));
  async function nextCall() {
    await eventually(() => calls.length).toBe(1);
    return calls.pop() ?? expect.unreachable();
  }
  return { url, nextCall };
}

/** A load balancer that sends new requests to `port`, and answers 502 if nobody listens there. */
async function startBalancer(port: number) {
  const state = { port, refused: 0 };
  const url = await serve((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const target = { host: "127.0.0.1", port: state.port, agent: false };
    const forwarded = request({ ...target, method, path, headers }, (answer) => {
      pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => {});
    });
    incoming.pipe(forwarded).on("error", () => {
      if (response.headersSent) return;
      state.refused++;
      response.writeHead(502).end();
    });
  });
  return Object.assign(state, { url });
}

test("a visitor who leaves before the route runs, as during a login check, leaves nothing behind", async () => {
  const { url, nextCall } = await startModel();
  const visitor = request(url).on("error", () => {});
  visitor.end();
  const response = await nextCall();
  visitor.destroy();
  await once(response, "close");

  const closing = new AbortController().signal;
  await once(signalOf(response, closing), "abort");
  expect(getEventListeners(closing, "abort")).toEqual([]);
});

test("a GraphQL subscription that starts during an outage goes on after it", {
  timeout: 180_000,
}, async () => {
  const seeds = [`127.0.0.1:${await freePort()}`];
  const options = { network: "answers", mdns: false, log: silentLogger };
  const node = await createNode({ ...options, seeds });
  onTestFinished(() => node.close());
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  serveGraphql(node, server);
  await once(server, "listening");

  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = createClient({ url, shouldRetry: () => true, retryAttempts: Infinity });
  onTestFinished(() => client.dispose());
  const query = `subscription { answer(id: "${crypto.randomUUID()}") { outcome } }`;
  const first = client.iterate({ query }).next();
  await Promise.race([first, new Promise((dropped) => client.on("closed", dropped))]);

  const dataNode = await createNode({ ...options, listen: seeds, data: "memory" });
  onTestFinished(() => dataNode.close());
  expect((await first).value).toEqual({ data: { answer: { outcome: "gone" } } });
});

test.skipIf(executablePath === undefined)(
  "a page follows its answer through a reload, a killed and a paused worker and a deploy, and can stop it",
  { timeout: 600_000 },
  async () => {
    const seed = `127.0.0.1:${await freePort()}`;
    const options = { network: "answers", listen: [seed], mdns: false, log: silentLogger };
    const dataNode = await createNode({ ...options, data: "memory" });
    onTestFinished(() => dataNode.close());
    onTestFinished(killExamples);
    const model = await startModel();
    async function start(program: "server" | "worker") {
      const port = await freePort();
      const variables = { MOSAIK_SEED: seed, MODEL_URL: model.url, PORT: String(port) };
      const child = startExample(`live-data/${program}.ts`, [], variables);
      await child.said(/^ready/m);
      return { ...child, port };
    }
    const [first, second] = [await start("server"), await start("server")];
    const balancer = await startBalancer(first.port);
    const browser = await chromium.launch({
      args: chromiumFlags,
      ...(executablePath && { executablePath }),
    });
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(0);
    const shows = (state: string, text: string) =>
      eventually(() => page.locator("#state, #answer").allTextContents()).toEqual([state, text]);
    async function ask() {
      await page.goto(balancer.url);
      await page.getByRole("button", { name: "Ask" }).click();
      await page.waitForURL(/answer=/);
      await shows("answering", "");
    }
    const stop = () => page.getByRole("button", { name: "Stop" }).click();

    // The stop button needs no worker.
    await ask();
    await stop();
    await shows("stopped", "");

    // A reload continues on another server.
    const killed = await start("worker");
    await ask();
    const firstRun = await model.nextCall();
    firstRun.write("one\n\n");
    await shows("answering", "one\n\n");
    balancer.port = second.port;
    await page.reload();
    firstRun.write("two");
    await shows("answering", "one\n\ntwo");

    // The next run replaces the text of a killed worker.
    killed.kill();
    const zombie = await start("worker");
    const secondRun = await model.nextCall();
    secondRun.write("uno");
    await shows("answering", "uno");

    // A paused worker loses its job, and wakes up to more text from its model.
    zombie.pause();
    const deployed = await start("worker");
    const thirdRun = await model.nextCall();
    thirdRun.write("eins");
    await shows("answering", "eins");
    secondRun.write(" dos");
    zombie.resume();
    await eventually(() => secondRun.destroyed).toBe(true);

    // A server shuts down. The other one sends only what is new, so a mark in the text stays.
    await page.locator("#answer").evaluate((answer) => answer.append("|"));
    balancer.port = first.port;
    second.terminate();
    expect(await second.ended).toBe(0);
    thirdRun.write(" zwei");
    await shows("answering", "eins| zwei");

    // The last server shuts down before its successor is ready.
    first.terminate();
    await eventually(() => balancer.refused).toBeGreaterThan(0);
    balancer.port = (await start("server")).port;
    await shows("answering", "eins zwei");

    // A worker that shuts down finishes its answer.
    deployed.terminate();
    await deployed.said(/finishing/);
    thirdRun.end(" drei");
    await shows("completed", "eins zwei drei");
    expect(await deployed.ended).toBe(0);

    // The stop button keeps the text, and hangs up on the model.
    await ask();
    const stoppedRun = await model.nextCall();
    stoppedRun.write("un");
    await shows("answering", "un");
    await stop();
    await shows("stopped", "un");
    await eventually(() => stoppedRun.destroyed).toBe(true);

    const unknown = `${balancer.url}/answers/${crypto.randomUUID()}`;
    const headers = { "last-event-id": "nonsense" };
    expect((await fetch(unknown, { method: "PUT" })).status).toBe(400);
    expect((await fetch(`${unknown}/events`, { headers })).status).toBe(400);
    expect(await (await fetch(`${unknown}/events`)).text()).toContain('"gone"');
    const withoutPosition = { headers: { "last-event-id": "" } };
    expect((await fetch(`${unknown}/events`, withoutPosition)).status).toBe(200);
    await page.goto(`${balancer.url}/?answer=${"a".repeat(36)}`);
    await shows("gone", "");
  },
);
