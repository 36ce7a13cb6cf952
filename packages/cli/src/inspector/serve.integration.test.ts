import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DismissAction } from "@mosaik/discovery/internal";
import { createNode } from "mosaik";
import { afterAll, expect, test } from "vitest";
import { pageAt } from "../../test/page.ts";
import { serveInspector } from "./serve.ts";

const home = mkdtempSync(join(tmpdir(), "mosaik-page-"));
const folder = join(home, "page");
mkdirSync(folder);
writeFileSync(join(folder, "index.html"), "the page");
writeFileSync(join(home, "outside.html"), "a secret");
const local = { network: "served", listen: ["127.0.0.1:0"], mdns: false };
// With a read key, the station takes no orders from the programs of its own user.
const diagnostics = { readKey: "acf34345b4d512bec12999285075b726" };
const station = await createNode({ ...local, tags: ["station"], diagnostics });
const node = await createNode({ ...local, listen: [], seeds: [station.invite()] });
await node.discovery.when.discovered({ atLeast: 1 });
const server = await serveInspector(node, { folder: () => folder });
afterAll(() => Promise.all([node.close(), station.close()]));

const link = new URL(server.oneTimeUrl());
const first = await ask(link.pathname);
const path = first.location ?? "";

interface Answer {
  readonly status: number | undefined;
  readonly location: string | undefined;
  readonly policy: string | undefined;
  readonly body: string;
}

function ask(asked: string, headers: Record<string, string> = {}, method = "GET"): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const { port } = link;
    const sent = request({ host: "127.0.0.1", port, path: asked, headers, method }, (answer) => {
      let body = "";
      answer.on("data", (chunk: Buffer) => {
        body += chunk.toString("utf8");
      });
      answer.on("end", () => {
        const { location, "content-security-policy": policy } = answer.headers;
        resolve({ status: answer.statusCode, location, policy: policy?.toString(), body });
      });
    });
    sent.on("error", reject).end();
  });
}

test("the link works once, and leads to the page", async () => {
  expect(first).toMatchObject({ status: 302 });
  expect(link.origin + path).toBe(server.url);
  expect(await ask(link.pathname)).toMatchObject({
    status: 403,
    location: undefined,
    body: expect.stringMatching(/works only once.*run mosaik inspect/),
  });
  const served = await ask(path);
  expect(served).toMatchObject({ status: 200, body: "the page" });
  expect(served.policy).toContain("default-src 'none'; script-src 'self'");
});

test("without the path, or with a guess at it, nothing is served", async () => {
  for (const guess of ["/", "/index.html", `/${"0".repeat(22)}/`, path.slice(0, -3)]) {
    expect(await ask(guess)).toMatchObject({ status: 403, body: "" });
  }
});

test("a path that is no URL is refused like any other, and the server goes on", async () => {
  for (const odd of ["//", "//[", "/%", "*", "/\\"]) {
    expect(await ask(odd)).toMatchObject({ status: 403, body: "" });
  }
  expect(await ask(`${path}%00.html`)).toMatchObject({ status: 404 });
  expect(await ask(path)).toMatchObject({ status: 200 });
});

test("other origins, other names and other methods are refused", async () => {
  const { port } = link;
  expect(await ask(path, { host: `evil.example:${port}` })).toMatchObject({ status: 421 });
  expect(await ask(path, { origin: "https://evil.example" })).toMatchObject({ status: 403 });
  expect(await ask(path, { origin: "null" })).toMatchObject({ status: 403 });
  expect(await ask(path, { "sec-fetch-site": "cross-site" })).toMatchObject({ status: 403 });
  expect(await ask(path, {}, "PUT")).toMatchObject({ status: 405 });
  expect(await ask(path, { origin: `http://127.0.0.1:${port}` })).toMatchObject({ status: 200 });
});

test("nothing outside of the folder is served", async () => {
  for (const way of ["../outside.html", "..%2foutside.html", "%2e%2e/outside.html"]) {
    const { status, body } = await ask(path + way);
    expect([400, 404]).toContain(status);
    expect(body).toBe("");
  }
});

const readNode = { peer: station.peer, name: "logs", version: 1 };

test("a page learns the catalog, and reads a node that listens only on TCP", async () => {
  const page = pageAt(server.url);
  expect(await page.call("node.read", readNode)).toMatchObject({ value: { namespaces: "" } });
  using feed = await page.feed();
  expect(await feed.until(({ kind }) => kind === "reach")).toMatchObject({ reach: "connected" });
  expect(feed.heard.filter(({ kind }) => kind === "began" || kind === "entry")).toMatchObject([
    { kind: "began", network: "served", me: node.peer },
    { kind: "entry", peer: node.peer },
    { kind: "entry", peer: station.peer },
  ]);
});

test("a page may do no more than the node of its server", async () => {
  const { name, version } = DismissAction;
  const dismiss = { peer: station.peer, name, version, input: { peer: node.peer } };
  expect(await pageAt(server.url).call("node.act", dismiss)).toMatchObject({ code: "NOT_ALLOWED" });
});

test("a call is refused without the token, and for another origin or host", async () => {
  const json = { "content-type": "application/json" };
  const post = async (base: string, headers = {}) =>
    (await ask(`${base}api/feed`, { ...json, ...headers }, "POST")).status;
  expect(await post(path)).toBe(400); // It is let in, but has no body.
  expect(await post(`/${"0".repeat(22)}/`)).toBe(403);
  expect(await post(path, { origin: "https://evil.example" })).toBe(403);
  expect(await post(path, { origin: "http://127.0.0.1:1" })).toBe(403);
  expect(await post(path, { origin: "http://evil.example", host: "evil.example" })).toBe(421);
});

test("a port that is in use is reported", async () => {
  const serving = serveInspector(node, { folder: () => folder, port: Number(link.port) });
  await expect(serving).rejects.toMatchObject({ code: "LISTEN_FAILED" });
});

test("the server stops listening when its signal aborts", async () => {
  const stop = new AbortController();
  const { url } = await serveInspector(node, { folder: () => folder, signal: stop.signal });
  stop.abort();
  await expect(fetch(url)).rejects.toMatchObject({ cause: { code: "ECONNREFUSED" } });
});

test("close() stops the server, and may be called again", async () => {
  await using own = await serveInspector(node, { folder: () => folder });
  await own.close();
  await expect(fetch(own.url)).rejects.toThrow();
  await own.close();
});
