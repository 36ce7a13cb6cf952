import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createNode } from "mosaik";
import { afterAll, expect, test, vi } from "vitest";
import { invoke } from "./invoke.ts";

const handbook = new URL("../../../docs/operations/", import.meta.url);
const folder = mkdtempSync(join(tmpdir(), "mosaik-operations-"));
const running: ChildProcess[] = [];

afterAll(() => {
  for (const child of running) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

test("a collection survives the loss of two of three disks, as the handbook says", async () => {
  const page = readFileSync(new URL("three-machines.md", handbook), "utf8");
  const [, code = ""] = /^ *```ts\n(.*?)^ *```/ms.exec(page) ?? [];
  mkdirSync(join(folder, "keys"));
  install();
  writeFileSync(join(folder, "member.mts"), code);
  const mosaik = async (...args: string[]): Promise<string> => {
    const { exitCode, out, err } = await invoke([...args, "--timeout", "1m"], { cwd: folder });
    expect(exitCode, err).toBe(0);
    return out;
  };
  for (const name of ["secret", "admin"]) {
    await invoke(["keygen", "--network-secret", "--out", `keys/${name}`], { cwd: folder });
  }
  await invoke(["keygen", "--group", "--out", "keys/group"], { cwd: folder });

  const secret = readFileSync(join(folder, "keys/secret"), "utf8").trim();
  await using seed = await createNode({ network: "shop", secret, listen: ["127.0.0.1:0"] });
  const [address = ""] = seed.addresses;
  const joining = ["--network", "shop", "--seed", address, "--secret-file", "keys/secret"];
  const read = [...joining, "--read-key-file", "keys/admin"];
  const write = [...read, "--write-key-file", "keys/admin", "--yes"];
  /** Starts a member with a disk of its own, and waits until it is online. */
  const start = async (disk: string): Promise<ChildProcess> => {
    const child = spawn(process.execPath, ["--conditions=mosaik-source", "member.mts"], {
      cwd: folder,
      env: {
        ...process.env,
        STATE_DIRECTORY: disk,
        SEEDS: address,
        LISTEN: "127.0.0.1:0",
        HEALTH: ":0",
        METRICS: ":0",
      },
      stdio: ["ignore", "pipe", "inherit"],
    });
    running.push(child);
    let text = "";
    child.stdout.on("data", (part: Buffer) => (text += part.toString()));
    await vi.waitUntil(() => text.includes("online"), { timeout: 60_000 });
    return child;
  };

  const [, ...lost] = await Promise.all(["one", "two", "three"].map(start));
  await mosaik("collections", "put", "prices", "nail", "3", ...write);
  for (const child of lost) child.kill("SIGKILL");
  for (const disk of ["two", "three"]) rmSync(join(folder, disk), { recursive: true });

  const hasLostQuorum = async (): Promise<boolean> => {
    const { out } = await invoke(["status", "--json", ...read], { cwd: folder });
    return out.includes("cannot commit");
  };
  await vi.waitUntil(hasLostQuorum, { timeout: 60_000, interval: 500 });
  await mosaik("groups", "recover", "collection prices", ...write);
  await Promise.all(["four", "five"].map(start));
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
