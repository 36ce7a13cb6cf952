import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const waitMsMax = 300_000;
/** Linux reports processor time in hundredths of a second. */
const tickMs = 10;

/** The private memory of a process, without the page cache and mapped files, in megabytes. Linux only. */
export async function privateMegabytes(pid: number): Promise<number> {
  const [, kibibytes] =
    /RssAnon:\s*(\d+)/.exec(await readFile(`/proc/${pid}/status`, "utf8")) ?? [];
  return Math.round((Number(kibibytes) * 1_024) / 1e6);
}

/** The processor time that all threads of a process have used since it started, in milliseconds. Linux only. */
export async function processCpuMs(pid: number): Promise<number> {
  const line = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = line.slice(line.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * tickMs;
}

/** The space that the files below a folder take on the disk, in megabytes. */
export async function folderMegabytes(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder, { recursive: true })) {
    // The server may remove a file at any moment.
    bytes += 512 * ((await stat(join(folder, name)).catch(() => undefined))?.blocks ?? 0);
  }
  return Math.round(bytes / 1e6);
}

/** Asks again and again until something holds. @throws after five minutes. */
export async function waitUntil(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (const endMs = Date.now() + waitMsMax; !(await holds()); await sleep(25)) {
    if (Date.now() > endMs) throw new Error(`waited in vain until ${what}`);
  }
}
