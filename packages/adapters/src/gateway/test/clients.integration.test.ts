import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { createNode, type Node } from "mosaik";
import { afterAll, beforeAll, expect, type TestContext, test } from "vitest";
import { token } from "./client.ts";
import { Mails, Prices, runShop } from "./shop.ts";

// `mosaik gateway` runs as a real process, and real clients use it. The scripts are those of the guide.

const root = join(import.meta.dirname, "../../../../..");
const guide = readFileSync(join(root, "docs/guides/http-gateway.md"), "utf8");
const folder = mkdtempSync(join(tmpdir(), "mosaik-gateway-"));
const authorization = `Bearer ${token}`;
let node: Node;
let gateway: ChildProcess;
let url: string;
let log = "";

beforeAll(async () => {
  node = await createNode({ network: "gateway-clients", data: "memory", listen: ["127.0.0.1:0"] });
  await runShop(node);
  const command = [
    "gateway",
    join(import.meta.dirname, "shop.ts"),
    "--http",
    "127.0.0.1:0",
    "--drain-delay",
    "3s",
  ];
  const child = spawn(
    process.execPath,
    ["--conditions=mosaik-source", join(root, "packages/cli/src/bin.ts"), ...command],
    {
      cwd: folder,
      env: {
        ...process.env,
        XDG_CONFIG_HOME: folder,
        MOSAIK_NETWORK: node.invite(),
        MOSAIK_TOKEN: token,
        MOSAIK_TIMEOUT: "1m",
      },
    },
  );
  gateway = child;
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  for await (const line of createInterface(child.stdout)) {
    url = JSON.parse(line).gateway;
    return;
  }
  throw new Error(`the gateway did not start: ${log}`);
});

afterAll(async () => {
  gateway?.kill("SIGKILL");
  await node?.close();
  rmSync(folder, { recursive: true });
});

function need(context: TestContext, tool: string): void {
  context.skip(spawnSync(tool, ["--version"]).status !== 0, `${tool} is not installed`);
}

/** Runs a program to its end, and returns its output. */
async function run(program: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, GATEWAY: url, TOKEN: token, NO_COLOR: "1", NO_PROXY: "127.0.0.1" };
  const { stdout } = await promisify(execFile)(program, args, { cwd: folder, env }).catch(
    (error) => {
      throw new Error(
        `${program} has failed:\n${error.stdout}${error.stderr}\nThe gateway logged:\n${log}`,
      );
    },
  );
  return stdout;
}

/** Runs the block of the guide that begins with a text. Its comment lines are what it must print. */
async function expectAsInGuide(interpreter: string, beginning: string): Promise<void> {
  const start = guide.indexOf(beginning);
  const script = guide.slice(start, guide.indexOf("```", start));
  const printed = (await run(interpreter, "-c", script)).split("\n").filter(Boolean);
  expect(printed).toEqual(script.match(/(?<=^# ).*/gm));
}

test("the curl commands of the guide print what it says", async (context) => {
  need(context, "curl");
  await expectAsInGuide("sh", "api() {");
});

test("the Python client of the guide prints what it says", async (context) => {
  need(context, "python3");
  await using producer = node.streams.produce(Prices);
  const sending = setInterval(() => producer.trySend({ sku: "nail", cents: 100 }), 50);
  await expectAsInGuide("python3", "import json").finally(() => clearInterval(sending));
  await expect.poll(() => producer.consumers).toEqual([]);
});

test("curl gets 413 for a large body, with and without a length", async (context) => {
  need(context, "curl");
  const upload = `head -c 20000000 /dev/zero | curl -sS -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $TOKEN" $GATEWAY/functions/sum`;
  expect(await run("sh", "-c", `${upload} --data-binary @-`)).toBe("413");
  expect(await run("sh", "-c", `${upload} -X POST -T -`)).toBe("413");
});

test("schemathesis finds no difference between the gateway and its OpenAPI document", async (context) => {
  need(context, "schemathesis");
  const output = await run(
    "schemathesis",
    `--config-file=${join(import.meta.dirname, "schemathesis.toml")}`,
    "run",
    `${url}/openapi.json`,
    `--header=Authorization: ${authorization}`,
  );
  expect(output).toMatch(/Tested: 15\b/);
  expect(log).not.toContain("a request has failed");
});

test("on SIGTERM it ends its streams, serves requests during the delay, and exits with 0", async () => {
  const stream = await fetch(`${url}/streams/prices`, { headers: { authorization } });
  const exited = once(gateway, "exit");
  gateway.kill("SIGTERM");
  expect(await stream.text()).toContain('"code":"CLOSED"');

  const late = await fetch(`${url}/queues/mails/jobs`, {
    method: "POST",
    headers: { authorization, "content-type": "application/json" },
    body: JSON.stringify({ value: { to: "eve" }, id: "late" }),
  });
  expect(late.status).toBe(202);
  expect(await exited).toEqual([0, null]);
  expect(await (await node.open(Mails)).waitFor("late")).toBe("sent to eve");
});
