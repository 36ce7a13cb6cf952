import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sum } from "../statistics.ts";

const waitMsMax = 300_000;
/** Linux reports processor time in hundredths of a second. */
const tickMs = 10;

/** The private memory of a process, without the page cache and mapped files, in megabytes. Linux only. */
export function privateMegabytes(pid: number): Promise<number> {
  return statusMegabytes(pid, /RssAnon:\s*(\d+)/);
}

/** The resident memory of a process, with its mapped files, in megabytes. Linux only. */
export function residentMegabytes(pid: number): Promise<number> {
  return statusMegabytes(pid, /VmRSS:\s*(\d+)/);
}

async function statusMegabytes(pid: number, line: RegExp): Promise<number> {
  const [, kibibytes] = line.exec(await readFile(`/proc/${pid}/status`, "utf8")) ?? [];
  return Math.round((Number(kibibytes) * 1_024) / 1e6);
}

/**
 * The processor time that a process has used since it started, in milliseconds. It includes children
 * that have ended, such as those in which Redis rewrites its log. Linux only.
 */
export async function processCpuMs(pid: number): Promise<number> {
  const line = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
  return sum(fields.slice(11, 15).map(Number)) * tickMs;
}

/** Like {@link processCpuMs}, but exact enough for an idle process, and only for the threads that are alive. */
export async function threadsCpuMs(pid: number): Promise<number> {
  let nanoseconds = 0;
  for (const thread of await readdir(`/proc/${pid}/task`)) {
    const line = await readFile(`/proc/${pid}/task/${thread}/schedstat`, "utf8");
    nanoseconds += Number.parseInt(line, 10);
  }
  return nanoseconds / 1e6;
}

/** The space that the files below a folder take on the disk, in megabytes. Paths that match `except` do not count. */
export async function folderMegabytes(folder: string, except?: RegExp): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder, { recursive: true })) {
    if (except?.test(name)) continue;
    // The server may remove a file at any moment.
    bytes += 512 * ((await stat(join(folder, name)).catch(() => undefined))?.blocks ?? 0);
  }
  return Math.round(bytes / 1e4) / 100;
}

/** Asks again and again until something holds. @throws after five minutes. */
export async function waitUntil(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (const endMs = Date.now() + waitMsMax; !(await holds()); await sleep(25)) {
    if (Date.now() > endMs) throw new Error(`waited in vain until ${what}`);
  }
}
