import { getEventListeners } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { discovery } from "@mosaik/discovery";
import type { GroupId } from "@mosaik/primitives";
import { WatchSource } from "@mosaik/primitives";
import { composeNode, diagnostics } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { expect, test, vi } from "vitest";
import { defaultAddresses } from "../../src/operations/config.ts";
import {
  type HttpServer,
  serveHealth,
  serveMetrics,
  serveVerdict,
} from "../../src/operations/index.ts";
import { serveHttp } from "../../src/operations/serve/http.ts";

const listen = "127.0.0.1:0";
const servers = Object.entries({ serveHealth, serveMetrics, serveVerdict });

function startNode() {
  return composeNode({
    network: "shop",
    transport: libp2pTransport({ listen: [listen] }),
    services: { discovery: discovery(), diagnostics: diagnostics({ loopback: false }) },
  });
}

/** The status and the text of an answer. `fetch` would not send a `host` header of our choice. */
function ask(
  { url }: HttpServer,
  path: string,
  options: { readonly method?: string; readonly headers?: Record<string, string> } = {},
): Promise<[status: number | undefined, text: string]> {
  return new Promise((resolve, reject) => {
    const asking = request(`${url}${path}`, options, (response) => {
      let text = "";
      response.on("data", (chunk) => (text += chunk));
      response.on("end", () => resolve([response.statusCode, text]));
    });
    asking.on("error", reject).end();
  });
}

test("a node is ready once it has joined and its groups are ready", async () => {
  const joined = new WatchSource(false);
  const groups = { unready: ["a" as GroupId] };
  const status = new WatchSource({ problems: [] });
  const node = { closing: new AbortController().signal, status, discovery: { joined }, groups };
  await using probes = await serveHealth(node, { listen });
  expect(await ask(probes, "/healthz")).toEqual([200, "ok\n"]);
  expect(await ask(probes, "/readyz")).toEqual([503, "no seed has been reached\n"]);
  joined.set(true);
  expect(await ask(probes, "/readyz")).toEqual([503, "a group is not ready\n"]);
  groups.unready = [];
  expect(await ask(probes, "/readyz")).toEqual([200, "ready\n"]);
  expect(await ask(probes, "/readyz?verbose")).toEqual([200, "ready\n"]);
  expect(await ask(probes, "/readyz", { method: "HEAD" })).toEqual([200, ""]);
});

test("a node that is closing is alive, but it is not ready and has no metrics", async () => {
  const node = await startNode();
  await using probes = await serveHealth(node, { listen });
  await using metrics = await serveMetrics(node, { listen });
  await using verdict = await serveVerdict(node, { listen });
  expect(await ask(probes, "/readyz")).toEqual([200, "ready\n"]);
  await node.close();
  expect(await ask(probes, "/healthz")).toEqual([200, "ok\n"]);
  expect(await ask(probes, "/readyz")).toEqual([503, "the node is closing\n"]);
  expect(await ask(metrics, "/metrics")).toEqual([503, "the node is closing\n"]);
  expect(await ask(verdict, "/metrics")).toEqual([503, "the node is closing\n"]);
});

test("web pages, other methods and other paths are refused", async () => {
  await using node = await startNode();
  await using probes = await serveHealth(node, { listen });
  for (const headers of [
    { origin: "https://attacker.example" },
    { "sec-fetch-site": "cross-site" },
    { host: "attacker.example" },
  ]) {
    expect(await ask(probes, "/healthz", { headers })).toEqual([
      403,
      "not available to web pages\n",
    ]);
  }
  expect(await ask(probes, "/healthz", { method: "POST" })).toEqual([405, "GET only\n"]);
  expect(await ask(probes, "/health")).toEqual([404, "not found: try /healthz or /readyz\n"]);
});

test("the metrics of a node and the verdict on its network are served for Prometheus", async () => {
  await using node = await startNode();
  await using metrics = await serveMetrics(node, { listen });
  await using verdict = await serveVerdict(node, { listen });
  const answer = await fetch(`${metrics.url}/metrics`);
  expect(answer.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
  expect(await answer.text()).toContain("\nmosaik_connections 0\n");
  const [, problems] = await ask(verdict, "/metrics");
  expect(problems).toContain('\nmosaik_problems{severity="error"} 0\n');
});

test.each([
  ["serveHealth", serveHealth, "/readyz"],
  ["serveMetrics", serveMetrics, "/metrics"],
  ["serveVerdict", serveVerdict, "/metrics"],
] as const)("%s answers a burst of requests, and the request after it", async (_, serve, path) => {
  await using node = await startNode();
  await using server = await serve(node, { listen });
  const answers = await Promise.all(Array.from({ length: 200 }, () => ask(server, path)));
  answers.push(await ask(server, path));
  expect(answers.filter(([status]) => status !== 200)).toEqual([]);
});

test("metrics are served again after the server has lost its diagnostics client", async () => {
  await using node = await startNode();
  const inspect = vi.spyOn(node.diagnostics, "inspect");
  await using metrics = await serveMetrics(node, { listen });
  await inspect.mock.settledResults[0]?.value.close();
  expect((await ask(metrics, "/metrics"))[0]).toBe(200);
  expect(inspect).toHaveBeenCalledTimes(2);
});

test("a metrics server that is closed, or cannot start, leaves no diagnostics client open", async () => {
  await using node = await startNode();
  await using taken = await serveHealth(node, { listen });
  // A node accepts only a few clients from one peer.
  for (let round = 0; round < 20; round++) {
    await (await serveMetrics(node, { listen })).close();
    await expect(serveMetrics(node, { listen: `:${taken.port}` })).rejects.toThrow("in use");
  }
});

test.each(servers)("%s stops listening when its signal aborts", async (_name, serve) => {
  await using node = await startNode();
  const stop = new AbortController();
  const options = { listen, signal: stop.signal };
  await (await serve(node, options)).close();
  expect(getEventListeners(stop.signal, "abort")).toEqual([]);
  const server = await serve(node, options);
  stop.abort();
  await expect(ask(server, "/")).rejects.toThrow("ECONNREFUSED");
  await expect(ask(await serve(node, options), "/")).rejects.toThrow("ECONNREFUSED");
});

test("only this machine can connect unless the address names another host", async () => {
  for (const address of Object.values(defaultAddresses)) expect(address).toMatch(/^127\.0\.0\.1:/);
  await using server = await serveHttp(":0", () => ({ status: 200 }));
  expect(server.url).toBe(`http://127.0.0.1:${server.port}`);
});

test("a request whose answer throws or cannot be sent harms no other", async () => {
  await using server = await serveHttp(listen, ({ path }) => {
    if (path === "/broken") throw new Error("out of order");
    if (path === "/header") return { status: 302, headers: { location: "one\ntwo" } };
    if (path === "/body") return { status: 200, body: 7 as never };
    return { status: 200, body: "fine" };
  });
  expect(await ask(server, "/header")).toEqual([500, expect.stringContaining("location")]);
  await expect(ask(server, "/body")).rejects.toMatchObject({ code: "ECONNRESET" });
  expect(await ask(server, "/broken")).toEqual([500, "out of order\n"]);
  expect(await ask(server, "/")).toEqual([200, "fine"]);
});

test.each(servers)("%s survives requests that are not valid", async (_, serve) => {
  await using node = await startNode();
  await using server = await serve(node, { listen });
  const statusOf = async (line: string): Promise<string | undefined> => {
    const socket = connect(server.port, "127.0.0.1");
    socket.write(`${line}\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n`);
    return (await text(socket)).split(" ")[1];
  };
  for (const path of ["//", "/%", "*", "http://[/", "/__proto__"]) {
    expect(await statusOf(`GET ${path} HTTP/1.1`)).toMatch(/^40[04]$/);
  }
  expect(await statusOf("no request at all")).toBe("400");
  expect(await statusOf("CONNECT 127.0.0.1:1 HTTP/1.1")).toBeUndefined();
  expect(await statusOf("GET / HTTP/1.1")).toBe("404");
});

test.each(servers)("%s says what is wrong with its arguments", async (name, serve) => {
  await using node = await startNode();
  await using taken = await serve(node, { listen });
  await expect(serve(node, { listen: `127.0.0.1:${taken.port}` })).rejects.toMatchObject({
    code: "LISTEN_FAILED",
    message: `cannot listen on 127.0.0.1:${taken.port}: the port is in use: stop the program that uses it, or use another port`,
  });
  for (const address of ["8080", "127.0.0.1:65536", "http://127.0.0.1:8080"]) {
    await expect(serve(node, { listen: address })).rejects.toThrow(
      `cannot listen on "${address}": expected host:port, such as 127.0.0.1:8080`,
    );
  }
  await expect(serve(node, { port: 8080 } as never)).rejects.toThrow(
    `${name}() has no option "port": did you mean "listen"?`,
  );
  await expect(serve(listen as never)).rejects.toThrow(
    `the first argument of ${name}() must be a running node, got a string`,
  );
  await expect(serve({ closing: node.closing } as never)).rejects.toThrow(
    /needs the (discovery|diagnostics) service/,
  );
});
