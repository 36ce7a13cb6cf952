// Backups, restores and large machines. The amount of data and the number of commands are multiplied by `scale`.
import assert from "node:assert/strict";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import type { Figures } from "../run-cases.ts";
import type { Site } from "../speed/systems.ts";
import { quantile, sum } from "../statistics.ts";
import type { Calls } from "./calls.ts";
import { createNetwork, timeoutMs } from "./network.ts";

async function megabytesOf(file: string): Promise<number> {
  return (await stat(file)).size / 1e6;
}

/** Fills one data node with notes of 10 kB, and backs it up while a client writes. */
async function backUpNotes(site: Site<Calls>, count: number) {
  const { add, timeCommand } = createNetwork(site);
  const file = join(site.folder, "backup");
  const dataNode = await add("data-node", { dir: join(site.folder, "data") });
  const client = await add("client");
  await dataNode.call("fillNotes", count, timeoutMs);
  await client.call("checkNotes", count);
  const statusSeconds = await timeCommand("data", "status", "--timeout", "60s");
  const [writesMs, commandSeconds] = await Promise.all([
    client.call("keepWriting", null, timeoutMs),
    timeCommand("data", "backup", file).finally(() => client.call("stopWriting", null)),
  ]);
  const figures = { commandSeconds, statusSeconds, dataMegabytes: await megabytesOf(file) };
  return { client, file, timeCommand, writesMs, figures };
}

/** `mosaik data backup` of 320 MB. */
export async function backup(site: Site<Calls>, scale: number): Promise<Figures> {
  return (await backUpNotes(site, 32_000 * scale)).figures;
}

/** `mosaik data restore` of 320 MB, over the same data. */
export async function restore(site: Site<Calls>, scale: number): Promise<Figures> {
  const count = 32_000 * scale;
  const { client, file, timeCommand, figures } = await backUpNotes(site, count);
  await client.call("deleteNote", count - 1);
  const commandSeconds = await timeCommand("data", "restore", file, "--yes");
  await client.call("checkNotes", count);
  return { ...figures, commandSeconds };
}

/** The latency of writes during a backup of 80 MB. */
export async function writesBesideBackup(site: Site<Calls>, scale: number): Promise<Figures> {
  const { writesMs } = await backUpNotes(site, 8_000 * scale);
  return {
    p99us: quantile(writesMs, 0.99) * 1e3,
    p50us: quantile(writesMs, 0.5) * 1e3,
    longestWriteMs: Math.max(...writesMs),
  };
}

async function startBank(site: Site<Calls>, founders: number, accounts: number) {
  const { add, timeCommand } = createNetwork(site);
  const members = [];
  for (let number = 0; number < founders; number++)
    members.push(await add("member", { dir: join(site.folder, String(number)), data: false }));
  const key = formatGroupKey(createGroupKey());
  await Promise.all(members.map((member) => member.call("joinBank", { key, founders })));
  const leads = await Promise.all(members.map((member) => member.call("isLeader", null)));
  const leader = members[leads.indexOf(true)];
  assert(leader, "the group has no leader");
  await leader.call("openAccounts", accounts);
  return { members, leader, timeCommand };
}

/** `mosaik groups backup` of a machine with 100,000 accounts. */
export async function machineBackup(site: Site<Calls>, scale: number): Promise<Figures> {
  const { timeCommand } = await startBank(site, 1, 100_000 * scale);
  const file = join(site.folder, "snapshot");
  const words = ["groups", "backup", "bank", file, "--timeout", "60s"];
  return { commandSeconds: await timeCommand(...words), dataMegabytes: await megabytesOf(file) };
}

/** The leader of three members changes one of 300,000 accounts with each of a million commands. */
export async function commandsOnLargeState(site: Site<Calls>, scale: number): Promise<Figures> {
  const [count, accounts] = [1_000_000 * scale, 300_000 * scale];
  const { members, leader } = await startBank(site, 3, accounts);
  const cpuUs = async () => sum(await Promise.all(members.map((one) => one.call("cpuUs", null))));
  await leader.call("execute", { count: count / 2, accounts }, timeoutMs); // a warm-up
  const beforeUs = await cpuUs();
  const pauseMs = await leader.call("execute", { count, accounts }, timeoutMs);
  const allCpuUs = ((await cpuUs()) - beforeUs) / count;
  for (const member of members)
    assert.equal(await member.call("total", null), accounts + 1.5 * count);
  return { allCpuUs, pauseMs };
}
