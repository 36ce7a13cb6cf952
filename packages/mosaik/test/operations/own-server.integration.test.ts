import { once } from "node:events";
import { Agent, createServer, get, type RequestListener, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { discovery } from "@mosaik/discovery";
import { composeNode, diagnostics } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import express from "express";
import { expect, onTestFinished, test } from "vitest";
import { drainGraceMs } from "../../src/operations/config.ts";
import { drainOnClose, healthHandler, metricsHandler } from "../../src/operations/index.ts";

function startNode() {
  return composeNode({
    network: "shop",
    transport: libp2pTransport({ listen: [], mdns: false }),
    services: { discovery: discovery(), diagnostics: diagnostics({ loopback: false }) },
    joinTimeoutMs: 5_000,
  });
}

async function listen(listener: RequestListener): Promise<{ server: Server; url: string }> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, "listening");
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function shown(answer: Promise<Response>): Promise<string> {
  const response = await answer;
  return `${response.status} ${await response.text()}`;
}

test("Express serves the probes and the metrics beside its own routes", async () => {
  await using node = await startNode();
  const app = express().use(healthHandler(node)).use("/internal", metricsHandler(node));
  app.get("/users/metrics", (_, response) => void response.send("ours"));
  const { url } = await listen(app);
  expect(await shown(fetch(`${url}/readyz?verbose`))).toBe("200 ready\n");
  expect(await shown(fetch(`${url}/internal/metrics`))).toMatch(/^200 .*mosaik_/s);
  expect(await shown(fetch(`${url}/users/metrics`))).toBe("200 ours");
  await node.close();
  expect(await shown(fetch(`${url}/readyz`))).toBe("503 the node is closing\n");
  expect(await shown(fetch(`${url}/healthz`))).toBe("200 ok\n");
});

test("the fetch-style handlers answer below their base path, however many there are", async () => {
  await using node = await startNode();
  const { fetch: health } = healthHandler(node, { basePath: "/api/" });
  const ask = (path: string, method = "GET") =>
    shown(health(new Request(`http://x${path}`, { method })));
  expect(await ask("/api/readyz")).toBe("200 ready\n");
  expect(await ask("/api/readyz", "HEAD")).toBe("200 ");
  expect(await ask("/api/readyz", "POST")).toBe("405 GET only\n");
  expect(await ask("/readyz")).toBe("404 not found: try /api/healthz or /api/readyz\n");
  expect(() => healthHandler(node, { basePath: "api" })).toThrow('a path such as "/api"');

  // Each hot reload makes a handler, with a new copy of its module, and a node has room for only a few diagnostics clients.
  const handlers = [];
  for (let reload = 0; reload < 20; reload++) {
    const copy = new URL(`../../src/operations/serve/metrics.ts?reload=${reload}`, import.meta.url);
    const reloaded: { metricsHandler: typeof metricsHandler } = await import(copy.href);
    handlers.push(reloaded.metricsHandler(node));
  }
  const answers = await Promise.all(
    handlers.map(({ fetch }) => fetch(new Request("http://x/metrics"))),
  );
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
  expect(answers[0]?.headers.get("content-type")).toContain("version=0.0.4");
});

test("a closing node finishes the requests of its server, without waiting for keep-alive connections", async () => {
  const node = await startNode();
  const health = healthHandler(node);
  const [arrived, mayAnswer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { server, url } = await listen((request, response) =>
    health(request, response, async () => {
      arrived.resolve();
      await mayAnswer.promise;
      response.end("slow");
    }),
  );
  server.keepAliveTimeout = 600_000;
  drainOnClose(node, server, { delayMs: 300 });
  const slow = once(get(`${url}/slow`, { agent: new Agent({ keepAlive: true }) }), "response");
  await arrived.promise;

  const closed = node.close({ timeoutMs: Number.POSITIVE_INFINITY });
  const probe = await fetch(`${url}/readyz`);
  expect([probe.status, probe.headers.get("connection")]).toEqual([503, "close"]);
  await expect.poll(() => server.listening).toBe(false);
  mayAnswer.resolve();
  expect(await text((await slow)[0])).toBe("slow");
  await closed;
});

test("a request that never ends is cut off at the deadline", async () => {
  const node = await startNode();
  const { server, url } = await listen((_, response) => response.write("data: 1\n\n"));
  drainOnClose(node, server);
  const events = await fetch(url);
  await node.close({ timeoutMs: 50 });
  await expect(events.text()).rejects.toThrow("terminated");
});

test("a connection that has sent no request does not delay the shutdown", async () => {
  const node = await startNode();
  const { server, url } = await listen((_, response) => response.end());
  drainOnClose(node, server);
  const ended = once(connect(Number(new URL(url).port), "127.0.0.1"), "close");
  await once(server, "connection");
  await node.close({ timeoutMs: Number.POSITIVE_INFINITY });
  expect(await ended).toEqual([false]);
});

test.each([
  ["request", {}],
  ["checkContinue", { expect: "100-continue" }],
])(
  "an upgraded connection is dropped only after a slow %s has finished",
  async (event, headers) => {
    const node = await startNode();
    const { server, url } = await listen(() => {});
    drainOnClose(node, server);
    const upgrading = once(server, "upgrade");
    const dropped = once(
      get(url, { headers: { connection: "upgrade", upgrade: "chat" } }),
      "error",
    );
    const [, upgraded] = await upgrading;
    const answered = once(get(url, { headers }), "response");
    const [, response] = await once(server, event);

    const closed = node.close({ timeoutMs: Number.POSITIVE_INFINITY });
    setTimeout(() => response.end(`destroyed: ${upgraded.destroyed}`), 2 * drainGraceMs);
    expect(await text((await answered)[0])).toBe("destroyed: false");
    await Promise.all([closed, dropped]);
  },
);

test("a response that has ended still reaches a slow client in full", async () => {
  await using node = await startNode();
  const body = "x".repeat(32_000_000); // more than the operating system buffers
  const { server, url } = await listen((_, response) => response.end(body));
  drainOnClose(node, server);
  const [response] = await once(get(url), "response");
  const listeners = server.listenerCount("request");
  const closing = node.close();
  await expect.poll(() => server.listenerCount("request")).toBe(listeners + 1); // the drain has begun
  await expect(fetch(url)).rejects.toThrow("fetch failed");
  expect((await text(response)).length).toBe(body.length);
  await closing;
});
