import { mkdtempSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type Node } from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { openTerminal } from "./open-terminal.ts";

const page = mkdtempSync(join(tmpdir(), "mosaik-inspect-"));
writeFileSync(join(page, "index.html"), "the page");
let station: Node;
beforeAll(async () => {
  station = await createNode({ network: "inspected", listen: ["127.0.0.1:0"] });
});
afterAll(() => station.close());

function open(...args: readonly string[]) {
  const joining = ["--network", "inspected", "--seed", station.addresses[0] ?? ""];
  return openTerminal([...args, ...joining], { columns: 200 });
}

interface Answer {
  readonly status: number | undefined;
  readonly location: string;
  readonly body: string;
}

function ask(url: string, headers: Record<string, string> = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const asking = request(url, { headers }, (response) => {
      let body = "";
      response.on("data", (chunk) => (body += chunk));
      response.on("end", () => {
        const { location = "" } = response.headers;
        resolve({ status: response.statusCode, location, body });
      });
    });
    asking.on("error", reject).end();
  });
}

test("inspect serves its page under a secret URL and stops cleanly on Ctrl-C", async () => {
  const coming: string[] = [];
  const stop = new AbortController();
  void (async () => {
    for await (const event of station.discovery.events({ signal: stop.signal })) {
      if (event.kind === "departed") coming.push(event.reason);
    }
  })();
  const screen = open("inspect", "--no-open", "--port", "0", "--page", page);
  await screen.shows(/open this URL \(it works once\): http/);
  const [, link = ""] =
    /open this URL \(it works once\): (\S+)/.exec(screen.lines().join("\n")) ?? [];
  const { origin, host } = new URL(link);
  const { status, location: path } = await ask(link);
  expect(status).toBe(302);
  expect(await ask(origin + path)).toMatchObject({ status: 200, body: "the page" });
  expect(await ask(link)).toMatchObject({ status: 403 });
  expect(await ask(`${origin}/`)).toMatchObject({ status: 403, body: "" });
  const elsewhere = { origin: "https://attacker.example" };
  expect(await ask(origin + path, elsewhere)).toMatchObject({ status: 403, body: "" });
  const rebound = { host: `attacker.example:${host.split(":").at(-1)}` };
  expect(await ask(origin + path, rebound)).toMatchObject({ status: 421, body: "" });
  screen.process.write("\u0003");
  expect(await screen.ended).toBe(130);
  await vi.waitUntil(() => coming.length > 0, { timeout: 60_000 });
  expect(coming).toEqual(["left"]);
  stop.abort();
  await expect(ask(origin + path)).rejects.toMatchObject({ code: "ECONNREFUSED" });
});

test("waiting commands exit with 130 on Ctrl-C, and say after their timeout what has not come", async () => {
  const present = (): number => station.discovery.catalog.value.peers.size;
  const waiting = open("streams", "sub", "no.producer");
  await vi.waitUntil(() => present() === 1, { timeout: 60_000 });
  waiting.process.write("\u0003");
  expect(await waiting.ended).toBe(130);
  const late = open("streams", "sub", "no.producer", "--timeout", "2s");
  expect(await late.ended).toBe(3);
  await late.shows(/error\[NOT_FOUND\]: no node produces the stream 'no.producer'/);
  await vi.waitUntil(() => present() === 0, { timeout: 60_000 });
});
