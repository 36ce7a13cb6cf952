import { once } from "node:events";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DismissAction } from "@mosaik/discovery";
import { encodeUtf8 } from "@mosaik/primitives";
import { createNode } from "mosaik";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket } from "ws";
import { openPage } from "../../test/page.ts";
import { pageLimits } from "./forward.ts";
import { pagesMax, serveInspector } from "./serve.ts";

const home = mkdtempSync(join(tmpdir(), "mosaik-page-"));
const folder = join(home, "page");
mkdirSync(folder);
writeFileSync(join(folder, "index.html"), "the page");
writeFileSync(join(home, "outside.html"), "a secret");
const local = { network: "served", listen: ["127.0.0.1:0"], mdns: false };
const station = await createNode({ ...local, tags: ["station"] });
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
  expect(await ask(link.pathname)).toMatchObject({ status: 403 });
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
  expect(await ask(path, {}, "POST")).toMatchObject({ status: 405 });
  expect(await ask(path, { origin: `http://127.0.0.1:${port}` })).toMatchObject({ status: 200 });
});

test("nothing outside of the folder is served", async () => {
  for (const way of ["../outside.html", "..%2foutside.html", "%2e%2e/outside.html"]) {
    const { status, body } = await ask(path + way);
    expect([403, 404]).toContain(status);
    expect(body).toBe("");
  }
});

const open = { kind: "open", id: 1, peer: station.peer } as const;
const readNode = { kind: "read", id: 2, inspection: 1, name: "node", version: 1 } as const;

test("a page learns the catalog, and reads a node that listens only on TCP", async () => {
  using page = await openPage(server.url);
  expect(await page.ask(open)).toMatchObject({ kind: "value", value: { mayAct: false } });
  const tags = ["station", expect.stringMatching(/^process=/)];
  expect(await page.ask(readNode)).toMatchObject({ value: { tags } });
  expect(page.heard.slice(0, 4)).toMatchObject([
    { kind: "began", network: "served", me: node.peer },
    { kind: "entry", peer: node.peer },
    { kind: "entry", peer: station.peer },
    { kind: "reach" },
  ]);
});

test("a page may do no more than the node of its server, and a failed request harms no other", async () => {
  using page = await openPage(server.url);
  expect(await page.ask(readNode)).toMatchObject({ kind: "failed", code: "UNAVAILABLE" });
  await page.ask(open);
  const { name, version } = DismissAction;
  const input = { peer: node.peer };
  const acted = await page.ask({ kind: "act", id: 3, inspection: 1, name, version, input });
  expect(acted).toMatchObject({ kind: "failed", code: "NOT_ALLOWED" });
  const unknown = await page.ask({ ...readNode, id: 4, name: "nothing" });
  expect(unknown).toMatchObject({ kind: "failed", code: "UNSUPPORTED" });
  expect(await page.ask({ ...readNode, id: 5 })).toMatchObject({ kind: "value" });
});

test("a socket is refused without the token, without an origin, and for another origin or host", async () => {
  const refused = (url: string, headers: Record<string, string> | undefined, status: number) =>
    expect(openPage(url, headers)).rejects.toThrow(`Unexpected server response: ${status}`);
  await refused(`${link.origin}/${"0".repeat(22)}/`, undefined, 403);
  await refused(server.url, {}, 403);
  await refused(server.url, { origin: "https://evil.example" }, 403);
  await refused(server.url, { origin: "http://127.0.0.1:1" }, 403);
  await refused(server.url, { origin: "http://evil.example", host: "evil.example" }, 421);
});

test("malformed and oversized messages close only the socket that sent them", async () => {
  using bystander = await openPage(server.url);
  const messages = [
    [encodeUtf8("rubbish"), 1_008],
    [new Uint8Array(2 * 1_024 * 1_024), 1_009],
  ] as const;
  for (const [message, expected] of messages) {
    using page = await openPage(server.url);
    page.socket.send(message);
    expect(await page.closed).toBe(expected);
  }
  const raw = connect(Number(link.port), "127.0.0.1");
  await once(raw, "connect");
  raw.write(
    "GET // HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
  );
  raw.resetAndDestroy();
  expect(await bystander.ask(open)).toMatchObject({ kind: "value" });
});

test("a page that is gone frees its place, here and on the nodes that it inspected", async () => {
  await using own = await serveInspector(node, { folder: () => folder });
  const pages = await Promise.all(Array.from({ length: pagesMax }, () => openPage(own.url)));
  using refused = await openPage(own.url);
  expect(await refused.closed).toBe(1_013);
  for (const page of pages) page.socket.close();
  await Promise.all(pages.map(({ closed }) => closed));
  // A node accepts only eight clients from one peer.
  for (let visit = 0; visit < 10; visit++) {
    using page = await openPage(own.url);
    expect(await page.ask(open)).toMatchObject({ kind: "value" });
    page.socket.close();
    await page.closed;
  }
});

test("a page that does not read its answers is disconnected", async () => {
  const unread = vi.spyOn(WebSocket.prototype, "bufferedAmount", "get");
  onTestFinished(() => unread.mockRestore());
  using page = await openPage(server.url);
  unread.mockReturnValue(pageLimits.unreadBytesMax);
  expect(await page.closed).toBe(1_006);
});

test("a port that is in use is reported", async () => {
  const serving = serveInspector(node, { folder: () => folder, port: Number(link.port) });
  await expect(serving).rejects.toMatchObject({ code: "LISTEN_FAILED" });
});
