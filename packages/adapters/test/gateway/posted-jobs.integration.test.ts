// Runs the worker and the Python service of "Run jobs in another language", as they stand in the gateway's guide.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { createNode, defineQueue, PermanentError, type Queue } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { need } from "./gateway-process.ts";

const guide = readFileSync(
  new URL("../../../../docs/guides/http-gateway.md", import.meta.url),
  "utf8",
);
const [, worker = "", service = ""] =
  /## Run jobs in another language.*?```ts\n(.*?)```.*?```python\n(.*?)```/s.exec(guide) ?? [];

async function startWorker(url: string, post = fetch): Promise<Queue<{ cents: number }, unknown>> {
  const node = await createNode({
    network: "posted-jobs",
    data: "memory",
    listen: ["127.0.0.1:0"],
  });
  onTestFinished(() => node.close());
  const env = { INVOICES_URL: url };
  const scope = { node, defineQueue, PermanentError, z, fetch: post, process: { env } };
  const body = `return (async () => { ${worker.replaceAll(/^import .*/gm, "")} return invoices; })()`;
  return new Function(...Object.keys(scope), body)(...Object.values(scope));
}

/** Returns the URL of the service. */
async function startService(): Promise<string> {
  const env = { ...process.env, PORT: "0", DATABASE: ":memory:" };
  const child = spawn("python3", ["-c", service], { env });
  onTestFinished(() => void child.kill());
  for await (const line of createInterface(child.stdout)) return line;
  throw new Error("the Python service did not start");
}

test("a job whose answer was lost is posted again, and makes one invoice", async (context) => {
  need(context, "python3");
  let posts = 0;
  const invoices = await startWorker(await startService(), async (...request) => {
    const response = await fetch(...request);
    return ++posts === 1 ? new Response("Bad Gateway", { status: 502 }) : response;
  });
  expect(await invoices.waitFor(await invoices.add({ cents: 5 }))).toEqual({ number: 1 });
  expect(await invoices.waitFor(await invoices.add({ cents: 5 }))).toEqual({ number: 2 });
  expect(posts).toBe(3);
});

test("a job that the service refuses fails with its reason, and is not posted again", async (context) => {
  need(context, "python3");
  let posts = 0;
  const invoices = await startWorker(await startService(), (...request) => {
    posts++;
    return fetch(...request);
  });
  await expect(invoices.waitFor(await invoices.add({ cents: 0 }))).rejects.toThrow(
    "must be positive",
  );
  expect(posts).toBe(1);
});

test("cancelling a job closes its request", async () => {
  const silent = createServer((request) => request.resume()).listen(0, "127.0.0.1");
  onTestFinished(() => silent.close().closeAllConnections());
  await once(silent, "listening");
  const { port } = silent.address() as AddressInfo; // it listens on TCP
  const invoices = await startWorker(`http://127.0.0.1:${port}`);
  const [[request]] = await Promise.all([
    once(silent, "request"),
    invoices.add({ cents: 5 }, { id: "slow" }),
  ]);
  await invoices.cancel("slow");
  await expect.poll(() => request.socket.destroyed).toBe(true);
});
