import type { LookupAddress, LookupOptions } from "node:dns";
import { lookup, Resolver } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { setTimeout as pause } from "node:timers/promises";
import { abortable } from "@mosaik/primitives/internal";
import { lookupPatienceMs } from "../options.ts";

/** Resolves when all lookups that have queued so far are over. The nodes of a process share it, as they share libuv's pool. */
let queueEnd: Promise<unknown> = Promise.resolve();

/**
 * Looks a name up as other programs of this machine do.
 *
 * libuv gives all lookups of a process two threads, and a name that gets no answer holds its thread for ten seconds
 * or more. So these lookups run one at a time, which leaves a thread to the application. A name skips the queue once
 * its lookup is known to be quick. The addresses always come from the system.
 *
 * @param signal - Ends the wait in the queue. A lookup that has begun cannot be stopped.
 */
export async function lookUp(
  name: string,
  options: LookupOptions,
  signal?: AbortSignal,
): Promise<LookupAddress[]> {
  const turn = queueEnd;
  const over = Promise.withResolvers<void>();
  queueEnd = turn.then(() => over.promise);
  const waiting = new AbortController();
  try {
    const skipped = checkQuick(name, waiting.signal).then(over.resolve, () => turn);
    await abortable(Promise.race([turn, skipped]), signal).finally(() => waiting.abort());
    return await lookup(name, { ...options, all: true });
  } finally {
    over.resolve();
  }
}

/**
 * Resolves if the name is in the hosts file, or the name servers answer the questions that the system would ask.
 * Otherwise it rejects. It asks through c-ares, which needs no thread, but reads neither that file nor the search list.
 */
async function checkQuick(name: string, signal: AbortSignal): Promise<void> {
  await pause(lookupPatienceMs, undefined, { signal });
  const [hosts, settings] = await Promise.all([wordsOf(hostsFile), wordsOf("/etc/resolv.conf")]);
  if (hosts.some((line) => line.includes(name.toLowerCase()))) return;
  signal.throwIfAborted();
  const resolver = new Resolver();
  signal.addEventListener("abort", () => resolver.cancel());
  for (const candidate of candidatesFor(name, settings)) {
    const questions = [resolver.resolve4(candidate), resolver.resolve6(candidate)];
    const answers = await Promise.all(questions.map((one) => one.catch(noneIfUnknown)));
    if (answers.flat().length > 0) return;
    signal.throwIfAborted();
  }
  // The system may ask for such a name by multicast, where a name that does not exist gets no answer.
  if (/\.local\.?$/i.test(name)) throw new Error("the name servers do not know the name");
}

/** The complete names that the system tries for a name, in its order. See resolv.conf(5). */
function candidatesFor(name: string, settings: readonly (readonly string[])[]): string[] {
  if (name.endsWith(".")) return [name];
  const [, ...domains] = settings.findLast(([key]) => key === "search" || key === "domain") ?? [];
  const ndots = settings.flat().findLast((word) => word.startsWith("ndots:"));
  const completed = domains.filter((one) => one !== ".").map((domain) => `${name}.${domain}`);
  const isTriedFirst = name.split(".").length > Number(ndots?.slice("ndots:".length) ?? 1);
  return isTriedFirst ? [name, ...completed] : [...completed, name];
}

function noneIfUnknown(error: NodeJS.ErrnoException): string[] {
  if (error.code === "ENOTFOUND" || error.code === "ENODATA") return [];
  throw error;
}

/** The words on each line of a file of the system, in lower case and without comments. A missing file has none. */
async function wordsOf(path: string): Promise<string[][]> {
  const text = await readFile(path, "latin1").catch(() => "");
  const lines = text.toLowerCase().split("\n");
  return lines.map((line) => line.replace(/[#;].*/, "").match(/\S+/g) ?? []);
}

const hostsFile =
  process.platform === "win32"
    ? `${process.env["SystemRoot"]}\\System32\\drivers\\etc\\hosts`
    : "/etc/hosts";
