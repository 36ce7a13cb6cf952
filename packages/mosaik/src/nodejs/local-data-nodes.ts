import { randomUUID } from "node:crypto";
import { readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { backoffMs, sleep } from "@mosaik/primitives/internal";
import type { Directory } from "@mosaik/primitives/storage";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { systemClock, systemRandom } from "@mosaik/primitives/system";
import { defaultSpace } from "@mosaik/store/internal";
import type { LocalDataNode, LocalRegistration } from "../data-node.ts";

/*
 * The register of the data nodes on this machine that have neither a secret nor seeds. It decides which of them starts
 * the key space of a network, so that a second process does not have to wait for mDNS to learn of the first.
 *
 * The register is a locked folder with one folder for each data node. That folder has an `entry.json`, and is itself
 * locked for as long as its node runs. The operating system ends both locks with their process.
 */

/** How long a process waits for the register, in milliseconds. Others hold it only to read a few small files. */
const registerWaitMs = 20_000;
const registerBackoff = { firstMs: 2, longestMs: 100 };

interface RegisteredDataNode extends LocalDataNode {
  /**
   * When the node's key was written, if `dir` holds the key space. It distinguishes this folder
   * from a later folder at the same path.
   */
  readonly keyWrittenMs?: number | undefined;
}

/**
 * Adds a data node to the register, and returns the other data nodes of its space.
 *
 * @returns `undefined` if this user can write neither to the home folder nor to the temporary one.
 * @throws `INCOMPATIBLE` if a data node of the other kind (memory or disk) runs, and mDNS would join the two.
 */
export async function registerDataNode(
  node: LocalDataNode,
): Promise<LocalRegistration | undefined> {
  const register = await openRegister();
  if (register === undefined) return undefined;
  try {
    const own: RegisteredDataNode = {
      ...node,
      dir: node.dir === undefined ? undefined : resolve(node.dir),
    };
    const { running, stopped } = await readOthers(register.path, own);
    const isSameKind = ({ dir }: RegisteredDataNode): boolean =>
      (dir === undefined) === (own.dir === undefined);
    const otherKind = running.find((other) => !isSameKind(other) && other.usesMdns);
    if (otherKind !== undefined && own.usesMdns) throw neverMix(otherKind);
    const neighbours = running.filter(isSameKind);
    // A spare that is still waiting for the data does not prevent another node from starting the
    // key space.
    const resting = stopped.filter((other) => isSameKind(other) && other.dir !== own.dir);
    const holder = [...neighbours, ...resting].find(
      ({ dir, keyWrittenMs }) => dir === undefined || keyWrittenMs !== undefined,
    );
    const folder = join(register.path, randomUUID());
    const lock = await openDirectory(folder);
    const write = async (holdsData: boolean): Promise<void> => {
      const keyWrittenMs = holdsData ? await whenKeyWasWritten(own.dir) : undefined;
      await writeFile(join(folder, "entry.new"), JSON.stringify({ ...own, keyWrittenMs }));
      await rename(join(folder, "entry.new"), join(folder, "entry.json"));
    };
    let writing = write(holder === undefined || stopped.some(({ dir }) => dir === own.dir));
    await writing.catch(async (error: unknown) => {
      await lock.close();
      throw error;
    });
    return {
      running: neighbours,
      holder: holder && { dir: holder.dir, isRunning: neighbours.includes(holder) },
      holdsData: () => {
        writing = writing.then(() => write(true));
        return writing;
      },
      // The entry stays. The next process removes it if it is no longer needed.
      close: () => writing.catch(() => {}).then(() => lock.close()),
    };
  } finally {
    await register.lock.close();
  }
}

async function openRegister(): Promise<{ path: string; lock: Directory } | undefined> {
  const places = [
    () => join(homedir(), ".config", "mosaik", "data-nodes"), // It throws for a user without a home.
    () => join(tmpdir(), `mosaik-data-nodes-${process.getuid?.() ?? "user"}`),
  ];
  const deadlineMs = systemClock.monotonic() + registerWaitMs;
  for (const place of places) {
    for (let failures = 1; ; failures++) {
      try {
        const path = place();
        return { path, lock: await openDirectory(path) };
      } catch (error) {
        if (!isMosaikError(error, "STORAGE_LOCKED")) break;
        if (systemClock.monotonic() > deadlineMs) throw error;
        await sleep(systemClock, backoffMs(registerBackoff, failures, systemRandom));
      }
    }
  }
  return undefined;
}

/**
 * Reads the entries of the same network and space: running nodes, and stopped nodes whose folders still hold
 * the key space. It also removes obsolete entries of any network.
 */
async function readOthers(
  register: string,
  own: RegisteredDataNode,
): Promise<{ running: RegisteredDataNode[]; stopped: RegisteredDataNode[] }> {
  const running: RegisteredDataNode[] = [];
  const stopped: RegisteredDataNode[] = [];
  for (const found of await readdir(register, { withFileTypes: true })) {
    if (!found.isDirectory()) continue;
    const folder = join(register, found.name);
    const entry = await readEntry(folder);
    const hasData =
      entry?.keyWrittenMs !== undefined &&
      entry.keyWrittenMs === (await whenKeyWasWritten(entry.dir));
    const isOurs = entry?.network === own.network && entry.space === own.space;
    if (hasData && !isOurs) continue;
    if (await isLocked(folder)) {
      if (isOurs)
        running.push({ ...entry, keyWrittenMs: hasData ? entry.keyWrittenMs : undefined });
      continue;
    }
    if (hasData) stopped.push(entry);
    // The new entry of a restarted node replaces its old entry.
    if (!hasData || entry.dir === own.dir) await rm(folder, { recursive: true, force: true });
  }
  return { running, stopped };
}

async function readEntry(folder: string): Promise<RegisteredDataNode | undefined> {
  try {
    return JSON.parse(await readFile(join(folder, "entry.json"), "utf8"));
  } catch {
    return undefined; // its process ended before it had written one
  }
}

async function isLocked(folder: string): Promise<boolean> {
  try {
    await (await openDirectory(folder)).close();
    return false;
  } catch (error) {
    if (isMosaikError(error, "STORAGE_LOCKED")) return true;
    throw error;
  }
}

async function whenKeyWasWritten(dir: string | undefined): Promise<number | undefined> {
  if (dir === undefined) return undefined;
  return (await stat(join(dir, "node.key")).catch(() => undefined))?.mtimeMs;
}

function neverMix({ network, space, dir }: RegisteredDataNode): MosaikError {
  const owner = `${space === defaultSpace ? "" : `the space "${space}" in `}the network "${network}"`;
  const where = dir === undefined ? "in memory" : `on disk, in ${dir}`;
  const message =
    `a node on this machine keeps the data of ${owner} ${where}, and data nodes in memory and on disk ` +
    "never mix: stop that node, use another network name, or make this node its client with data: false";
  return new MosaikError("INCOMPATIBLE", message);
}
