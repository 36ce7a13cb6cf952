import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createNode } from "mosaik";
import { afterAll, expect, test, vi } from "vitest";
import { invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

const guide = new URL("../../../docs/operations/deployment.md", import.meta.url);
const folder = mkdtempSync(join(tmpdir(), "mosaik-operations-"));
const running: ChildProcess[] = [];

afterAll(() => {
  for (const child of running) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

test("the data survives the loss of two of three disks, as the guides say", async () => {
  const page = readFileSync(guide, "utf8");
  const [, code = ""] = /^ *```ts\n(.*?)^ *```/ms.exec(page) ?? [];
  const [, command = ""] = /^ *mosaik (node .*?)^ *```/ms.exec(page) ?? [];
  mkdirSync(join(folder, "keys"));
  install();
  writeFileSync(join(folder, "client.mts"), code.replace(".listen(3000)", ".listen(0)"));
  const mosaik = async (...args: string[]): Promise<string> => {
    const { exitCode, out, err } = await invoke([...args, "--timeout", "1m"], { cwd: folder });
    expect(exitCode, err).toBe(0);
    return out;
  };
  await invoke(["keygen", "--network-secret", "--out", "keys/secret"], { cwd: folder });

  const secret = readFileSync(join(folder, "keys/secret"), "utf8").trim();
  await using seed = await createNode({ network: "shop", secret, listen: ["127.0.0.1:0"] });
  const [address = ""] = seed.addresses;
  const read = ["--network", "shop", "--seed", address, "--secret-file", "keys/secret"];
  const write = [...read, "--yes"];
  /** Starts a process, and waits for its first output. */
  const run = async (args: readonly string[], env = {}): Promise<[ChildProcess, string]> => {
    const child = spawn(process.execPath, ["--conditions=mosaik-source", ...args], {
      cwd: folder,
      env: { ...process.env, XDG_CONFIG_HOME: folder, ...env },
      stdio: ["ignore", "pipe", "inherit"],
    });
    running.push(child);
    const [output] = await once(child.stdout, "data");
    return [child, String(output)];
  };
  /** Starts a data node with the guide's command, but with a folder and ports of its own. */
  const start = async (disk: string): Promise<ChildProcess> => {
    const adapted = command
      .replaceAll("\\\n", "")
      .replace("--dir data", `--dir ${disk}`)
      .replace('"name=$(hostname -s)"', `name=${disk}`)
      .replaceAll(/db-\d:4180/g, address)
      .replaceAll(/[\d.]+:(4180|8080|9464)\b/g, "127.0.0.1:0");
    const [child] = await run([
      resolve(import.meta.dirname, "../src/bin.ts"),
      ...adapted.trim().split(/\s+/),
    ]);
    return child;
  };
  const areThreeReady = async (): Promise<boolean> => {
    const { out } = await invoke(["data", "status", "--json", ...read], { cwd: folder });
    return out.match(/"state":"ready","group":"\w+","role":"(leader|voter)"/g)?.length === 3;
  };

  const [, ...lost] = await Promise.all(["one", "two", "three"].map(start));
  await vi.waitUntil(areThreeReady, { timeout: 60_000, interval: 1_500 });
  const [, printed] = await run(["client.mts"], {
    MOSAIK_SECRET_FILE: "keys/secret",
    MOSAIK_SEED: address,
  });
  expect(printed).toBe("3\n");
  await mosaik("data", "backup", "shop.backup", ...read);
  for (const child of lost) child.kill("SIGKILL");
  for (const disk of ["two", "three"]) rmSync(join(folder, disk), { recursive: true });

  const hasLostQuorum = async (): Promise<boolean> => {
    const { out } = await invoke(["status", "--json", ...read], { cwd: folder });
    return out.includes("cannot commit");
  };
  await vi.waitUntil(hasLostQuorum, { timeout: 60_000, interval: 1_500 });
  const exporting = await invoke(["collections", "export", "prices", ...read], { cwd: folder });
  expect(exporting.err).toContain("error[NO_QUORUM]");
  expect(await mosaik("data", "status", "--json", ...read)).toContain('"state":"missing"');
  const site = { nodes: [], join: [...write, "--timeout", "1m"] };
  const show = (out: string): string => out.replace(/position \d+/, "position LAST");
  const recover = { args: ["data", "recover"], cwd: folder, show };
  await golden(site, "data-recover", recover); // and again as JSON, which is refused
  await Promise.all(["four", "five"].map(start));
  await vi.waitUntil(areThreeReady, { timeout: 60_000, interval: 1_500 });
  expect(await mosaik("collections", "export", "prices", ...read)).toBe(
    '{"v":1,"key":"nail","value":3}\n',
  );
});

/** Links the packages that the program needs. */
function install(): void {
  const own = resolve(import.meta.dirname, "..");
  const modules = join(folder, "node_modules");
  mkdirSync(modules, { recursive: true });
  for (const name of ["mosaik", "zod"]) {
    symlinkSync(join(own, "node_modules", name), join(modules, name));
  }
}
