import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { createNode, type Node } from "mosaik";
import type { TestContext } from "vitest";
import { token } from "./client.ts";
import { runShop } from "./shop.ts";

const root = join(import.meta.dirname, "../../../..");
let folder: string;
export const authorization = `Bearer ${token}`;
export let node: Node;
export let gateway: ChildProcess;
export let url: string;
export let log = "";

/** Starts a shop, and `mosaik gateway` as a real process in front of it. */
export async function startGateway(): Promise<void> {
  folder = mkdtempSync(join(tmpdir(), "mosaik-gateway-"));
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
}

export async function stopGateway(): Promise<void> {
  gateway?.kill("SIGKILL");
  await node?.close();
  rmSync(folder, { recursive: true });
}

/** Skips a test if a tool is not installed. */
export function need(context: TestContext, tool: string): void {
  context.skip(spawnSync(tool, ["--version"]).status !== 0, `${tool} is not installed`);
}

/** Runs a program to its end, and returns its output. */
export async function run(program: string, ...args: string[]): Promise<string> {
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
