// Creates a backend project as a user would, from the packed packages, and runs it as real processes.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { freePort } from "@mosaik/testing/internal/processes";
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from "vitest";
import { oldestNode } from "../../scripts/processes/runtimes.ts";
import { pnpm, run } from "../src/run.ts";
import { Deployment, type Pod } from "./deployment.ts";
import { Traffic } from "./traffic.ts";

/** This only ends a step that hangs. */
const timeout = 600_000;

let folder = "";
let cwd = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-backend-"));
  cwd = join(folder, "shop");
  await pnpm(["new", cwd, "--template", "backend"]);
}, timeout);

afterAll(() => rm(folder, { recursive: true, force: true }), timeout);

test("the project passes its tests and its type checker", async () => {
  expect(await run("npm", ["test"], { cwd })).toMatch(/ pass 3$/m);
  await run("npm", ["run", "typecheck"], { cwd });
});

// On each change, `pnpm new` has installed the project, and the rolling restart runs it on the oldest Node.js.
test("it installs again, and passes its tests on the oldest Node.js", {
  tags: "nightly",
}, async () => {
  await run("npm", ["install", "--no-audit", "--no-fund"], { cwd });
  expect(await run(oldestNode(), ["--test"], { cwd })).toMatch(/ pass 3$/m);
});

test("npm run dev ships an order, and ends with Ctrl-C", async () => {
  // The usual ports may be in use on this machine.
  const [port, dataPort] = [await freePort(), await freePort()];
  for (const file of ["package.json", "dev.env"]) {
    const text = await readFile(join(cwd, file), "utf8");
    await writeFile(join(cwd, file), text.replace(":4180", `:${dataPort}`));
  }
  const env = { ...process.env, PORT: String(port) };
  const dev = spawn("npm", ["run", "dev"], { cwd, env, detached: true });
  const group = -(dev.pid ?? Number.NaN);
  let output = "";
  for (const stream of [dev.stdout, dev.stderr]) stream.on("data", (part) => (output += part));
  const closed = once(dev, "close"); // all processes share these pipes, so all have ended by then
  onTestFailed(() => {
    console.error(output);
    process.kill(group, "SIGKILL");
  });

  await expect.poll(() => output, { timeout: 120_000 }).toContain("listening on");
  const url = `http://127.0.0.1:${port}/orders/first`;
  const response = await fetch(url, { method: "PUT", body: '{"sku":"nail","quantity":10}' });
  expect(await response.json()).toMatchObject({ cents: 30 });
  await expect.poll(async () => (await fetch(url)).json()).toMatchObject({ state: "shipped" });
  process.kill(group, "SIGINT");
  await closed;
});

test("no request fails and no job is lost in a rolling restart, or when the leading data node is killed", {
  timeout,
}, async ({ annotate }) => {
  await run("npm", ["run", "keys"], { cwd });
  const traces = await collectTraces();
  await using deployment = new Deployment(cwd, {
    DRAIN_MS: "2000", // this load balancer probes four times a second
    OTEL_EXPORTER_OTLP_ENDPOINT: traces.url,
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
  });
  const isShipment = ({ text }: { text: string }) => text.includes('"msg":"shipped"');
  onTestFailed(() => {
    const lines = deployment.log.filter((line) => !isShipment(line));
    console.error(lines.map(({ pod, text }) => `${pod} ${text}`).join("\n"));
  });
  await deployment.startAll();
  const apis = deployment.of("api").map((pod) => ({
    url: `http://127.0.0.1:${pod.port}`,
    isReady: () => deployment.isReady(pod),
  }));
  // Eight clients keep two processors busy, so they are left to the complete run.
  const clients = process.env["MOSAIK_COMPLETE"] ? 8 : 2;
  const traffic = new Traffic(apis, clients, 5 * clients);
  onTestFinished(() => traffic.stop());

  async function findLeader(): Promise<Pod> {
    type Status = { dataNodes: { name: string; role: string }[] };
    const { dataNodes } = await deployment.mosaik<Status>("data", "status");
    const name = dataNodes.find(({ role }) => role === "leader")?.name;
    const pod = deployment.pods.find((pod) => name?.includes(pod.name));
    if (pod === undefined) throw new Error(`no leader among ${JSON.stringify(dataNodes)}`);
    return pod;
  }

  await traffic.expectServing();
  // The pods of a role are alike, so only the complete run restarts them all.
  const restarted = process.env["MOSAIK_COMPLETE"]
    ? deployment.pods
    : [await findLeader(), ...deployment.pods.filter(({ name }) => /^(worker|api)-0$/.test(name))];
  for (const pod of restarted) {
    traffic.phase = `restart of ${pod.name}`;
    expect(await deployment.stop(pod, "SIGTERM"), `exit code of ${pod.name}`).toBe(0);
    await deployment.start(pod);
    await traffic.expectServing();
  }

  const leader = await findLeader();
  traffic.phase = "kill of the leader";
  await deployment.stop(leader, "SIGKILL");
  await traffic.expectServing(); // with two data nodes
  await deployment.start(leader);
  await traffic.expectServing();
  await traffic.stop();
  expect(traffic.failures).toEqual([]);

  await traffic.expectShipped();
  // Jobs run at least once in general. But no worker was killed here, so none may have been interrupted.
  const shipped = () =>
    deployment.log.filter(isShipment).map(({ text }) => JSON.parse(text).orderId);
  await expect.poll(() => shipped().sort()).toEqual(traffic.accepted.toSorted());

  // Processes send their last spans before they exit, so every order has a trace through an API and a worker.
  for (const pod of [...deployment.of("api"), ...deployment.of("worker")]) {
    expect(await deployment.stop(pod, "SIGTERM"), `exit code of ${pod.name}`).toBe(0);
  }
  const complete = [...traces.services.values()].filter(
    (names) => names.has("api") && names.has("worker"),
  );
  expect(complete).toHaveLength(traffic.accepted.length);

  await annotate(traffic.summary);
});

interface ExportedSpans {
  readonly resourceSpans?: readonly {
    readonly resource: { attributes: { key: string; value: { stringValue?: string } }[] };
    readonly scopeSpans: readonly { spans: { traceId: string }[] }[];
  }[];
}

/** Starts an OTLP collector that notes which services take part in each trace. */
async function collectTraces() {
  const services = new Map<string, Set<string | undefined>>();
  const server = createServer(async (request, response) => {
    const { resourceSpans = [] } = (await json(request)) as ExportedSpans; // metrics have no spans
    for (const { resource, scopeSpans } of resourceSpans) {
      const name = resource.attributes.find(({ key }) => key === "service.name")?.value.stringValue;
      for (const { traceId } of scopeSpans.flatMap(({ spans }) => spans)) {
        services.set(traceId, (services.get(traceId) ?? new Set<string | undefined>()).add(name));
      }
    }
    response.end("{}");
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${port}`, services };
}
