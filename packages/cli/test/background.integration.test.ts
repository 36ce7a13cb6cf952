import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createNode } from "mosaik";
import { describe, expect, test, vi } from "vitest";
import { canRunInBackground, lastChange } from "../src/background/protocol.ts";

const program = [
  "--conditions=mosaik-source",
  fileURLToPath(new URL("../src/bin.ts", import.meta.url)),
];
const timeout = 180_000;

/** A folder of its own for the socket. */
function scene() {
  const runtime = mkdtempSync(join(tmpdir(), "mosaik-run-"));
  const folder = join(runtime, `mosaik-${userInfo().uid}`);
  const env = { ...process.env, XDG_RUNTIME_DIR: runtime, MOSAIK_BACKGROUND: "on" };
  const socket = (): string => join(folder, readdirSync(folder)[0] ?? "");
  const isUp = (): Promise<boolean> =>
    new Promise((resolve) => {
      const connection = createConnection(socket(), () => {
        connection.destroy();
        resolve(true);
      }).on("error", () => resolve(false));
    });
  return { env, socket, isUp };
}

describe.skipIf(process.platform === "win32")("the background process", () => {
  test("answers commands that only look, after the first, by a node that stays in the network", async () => {
    const tags = ["name=north", "station"];
    await using node = await createNode({ network: "polar", listen: ["127.0.0.1:0"], tags });
    const { env, socket, isUp } = scene();
    const mosaik = async (...args: readonly string[]): Promise<string> => {
      const join = ["--network", "polar", "--seed", node.addresses[0] ?? "", "--timeout", "1m"];
      const command = [...program, ...args, ...join];
      return (await promisify(execFile)(process.execPath, command, { env })).stdout;
    };

    expect(await mosaik("names", "peers")).toBe("north\n");
    await vi.waitUntil(isUp, { timeout });
    expect(await mosaik("names", "peers")).toBe("north\n"); // it has joined
    await once(createConnection(socket()).end('{"args":["sta').resume(), "close"); // a request that is cut off
    expect(await isUp()).toBe(true);
    const met = new Set<string>();
    node.discovery.catalog.subscribe(({ peers }) => {
      for (const peer of peers.keys()) met.add(peer);
    });
    for (const peer of node.discovery.catalog.value.peers.keys()) met.add(peer);
    for (let count = 0; count < 3; count++) {
      const { peers } = JSON.parse(await mosaik("peers", "ls", "--json"));
      expect(peers).toMatchObject([{ name: "north", tags }]);
    }
    expect(met.size).toBe(1);
    await expect(mosaik("peers", "show", "south")).rejects.toMatchObject({ code: 3 });

    createConnection(socket()).end('{"args":[]}\n'); // ends it
    await vi.waitUntil(async () => !(await isUp()), { timeout });
  });

  test("takes the place of one that was killed, and lets commands be interrupted", async () => {
    const { env, isUp } = scene();
    const silent = createServer().listen(0, "127.0.0.1"); // accepts connections, and says nothing
    await once(silent, "listening");
    const { port } = silent.address() as { port: number };
    const start = (...own: readonly string[]): ChildProcess =>
      spawn(process.execPath, [...program, ...own], { env });
    const background = (): ChildProcess => {
      const child = start("__background");
      child.stdin?.end(JSON.stringify({ args: ["names"], env, cwd: tmpdir(), columns: {} }));
      return child;
    };

    const first = background();
    await vi.waitUntil(() => isUp().catch(() => false), { timeout });
    first.kill("SIGKILL");
    await once(first, "exit");
    const second = background();
    await vi.waitUntil(isUp, { timeout });

    const dialled = once(silent, "connection");
    const command = start("peers", "ls", "--network", "polar", "--seed", `127.0.0.1:${port}`);
    await dialled;
    command.kill("SIGINT");
    expect(await once(command, "exit")).toEqual([130, null]);
    second.kill("SIGKILL");
    silent.close();
  });
});

test("a program that runs from its sources has another background process after each change", () => {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-sources-"));
  mkdirSync(join(folder, "groups/src/raft"), { recursive: true });
  const [old, deep] = ["groups/src/index.ts", "groups/src/raft/log.ts"].map((file) => {
    writeFileSync(join(folder, file), "");
    utimesSync(join(folder, file), 1, 1);
    return join(folder, file);
  }) as [string, string]; // two files
  const before = lastChange(folder);
  expect(lastChange(folder)).toBe(before);
  utimesSync(deep, 2, 2);
  const after = lastChange(folder);
  expect(after).not.toBe(before);
  rmSync(old);
  expect(lastChange(folder)).not.toBe(after);
});

test("a command that runs until it is interrupted stays out of the background process", () => {
  const isAccepted = (line: string): boolean => canRunInBackground(line.split(" "), { env: {} });
  expect(["status", "peers ls -q"].map(isAccepted)).toEqual([true, true]);
  expect(["status --metrics :9465", "peers ls -w", "peers ls -qw"].filter(isAccepted)).toEqual([]);
});
