import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { afterEach, beforeEach, expect, test } from "vitest";

const node = [
  process.execPath,
  "--conditions=mosaik-source",
  join(import.meta.dirname, "holder.ts"),
];
/** A process in it has process ids of its own, as in a container. */
const container = ["unshare", "-rpf", "--kill-child", "--mount-proc"];
/** The superuser has no right in it that others lack. */
const restricted = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"];
/** The folder after it is read-only in it. */
const readOnly = (folder: string) => [
  ...["unshare", "-rm", "sh", "-c"],
  'mount --bind "$0" "$0" && mount -o remount,ro,bind "$0" && exec "$@"',
  folder,
];
const works = ([command = "", ...args]: readonly string[]): boolean =>
  spawnSync(command, [...args, "true"]).status === 0;
const hasContainers = works(container);

let path = "";
const children: ChildProcess[] = [];
beforeEach(async () => {
  path = await mkdtemp(join(tmpdir(), "mosaik-lock-"));
});
afterEach(async () => {
  for (const child of children.splice(0)) await kill(child);
  await rm(path, { recursive: true });
});

/** Starts a process that opens the directory; answers what it prints, warnings included. */
async function start(inside: readonly string[] = []) {
  const [command = "", ...args] = [...inside, ...node, path];
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"] });
  children.push(child);
  let printed = "";
  child.stderr.on("data", (chunk) => {
    printed += chunk;
  });
  const [line] = await once(child.stdout, "data");
  return { child, printed: `${printed}${line}` };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, "close"); // also of the process in a container, which writes to the same pipe
  child.kill("SIGKILL");
  await ended;
}

test("a directory that another process has open is refused with the name of that process", async () => {
  const { child, printed } = await start();
  expect(printed).toBe(`open in ${child.pid}\n`);
  const refused = openDirectory(path);
  await expect(refused).rejects.toMatchObject({ code: "STORAGE_LOCKED" });
  await expect(refused).rejects.toThrow(path);
  await expect(refused).rejects.toThrow(`process ${child.pid} on ${hostname()}`);
});

test("a directory is free as soon as the process that had it open was killed", async () => {
  const { child } = await start();
  await kill(child);
  await (await openDirectory(path)).close();
});

test.runIf(hasContainers)("a directory is open in one container at a time", async () => {
  const first = await start(container);
  expect(first.printed).toBe("open in 1\n");
  const second = await start(container);
  expect(second.printed).toContain(`${path} is in use by process 1 on ${hostname()}`);
  await kill(first.child);
  const third = await start(container);
  expect(third.printed).toBe("open in 1\n");
});

test("a directory is open in one thread at a time", async () => {
  const directory = await openDirectory(path);
  const storage = JSON.stringify(import.meta.resolve("../../src/storage/node/index.ts"));
  const open = `
    import(${storage})
      .then(({ openDirectory }) => openDirectory(${JSON.stringify(path)}))
      .then(() => "open", ({ code }) => code)
      .then((outcome) => require("node:worker_threads").parentPort.postMessage(outcome))`;
  const options = { eval: true, execArgv: ["--conditions=mosaik-source"] };
  const [outcome] = await once(new Worker(open, options), "message");
  expect(outcome).toBe("STORAGE_LOCKED");
  const { printed } = await start(); // the attempt of the thread has not released the lock
  expect(printed).toContain("is in use");
  await directory.close();
});

test.runIf(works(restricted))("a directory without permission to write is refused", async () => {
  await chmod(path, 0o500);
  const { printed } = await start(restricted);
  expect(printed).toContain(`cannot keep data in ${path}: ${path} cannot be written as user`);
  await chmod(path, 0o700);
});

test.runIf(works(readOnly(tmpdir())))("a read-only file system is refused", async () => {
  const { printed } = await start(readOnly(path));
  expect(printed).toContain(`cannot keep data in ${path}: the file system is read-only`);
});
