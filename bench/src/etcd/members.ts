import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort, type ProcessReaper } from "@mosaik/testing/internal/processes";
import type { BenchOptions } from "../options.ts";
import { BareEtcdClient } from "./bare-client.ts";

const startTimeoutMs = 30_000;

/** Whether there is an etcd on the PATH. It reports the version to `met`, or says on stderr that there is none. */
export function hasEtcd(met: BenchOptions["met"]): boolean {
  const { status, stdout } = spawnSync("etcd", ["--version"], { encoding: "utf8" });
  if (status === 0) met(`etcd ${/Version: (\S+)/.exec(stdout)?.[1]}`);
  else {
    console.error(
      "skipped the peer etcd: there is no 'etcd' on the PATH (Debian: apt-get install etcd-server)",
    );
  }
  return status === 0;
}

/** How one member of etcd is started, and where its clients reach it. */
interface EtcdMember {
  readonly clientUrl: string;
  readonly flags: readonly string[];
}

/** Plans a cluster that keeps its data below `directory`. It starts nothing. */
export function planEtcdMembers(
  clientUrls: readonly string[],
  peerUrls: readonly string[],
  directory: string,
): EtcdMember[] {
  const cluster = peerUrls.map((url, number) => `n${number}=${url}`).join();
  return clientUrls.map((clientUrl, number) => ({
    clientUrl,
    flags: [
      `--name=n${number}`,
      `--data-dir=${join(directory, String(number))}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrls[number]}`,
      `--initial-advertise-peer-urls=${peerUrls[number]}`,
      `--initial-cluster=${cluster}`,
    ],
  }));
}

/** Starts a cluster, which the reaper ends, and waits until it has a leader. */
export async function startEtcd(
  count: number,
  directory: string,
  reaper: ProcessReaper,
): Promise<{ pids: number[]; leaderUrl: string }> {
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`);
  const members = planEtcdMembers(urls.slice(0, count), urls.slice(count), directory);
  const pids = members.map(({ flags }) => spawn("etcd", flags, { stdio: "ignore" }).pid ?? 0);
  for (const pid of pids) reaper.add(pid);
  for (const endMs = Date.now() + startTimeoutMs; Date.now() < endMs; await sleep(50)) {
    const roles = await Promise.all(members.map(({ clientUrl }) => roleOf(clientUrl)));
    const leader = members[roles.indexOf("leader")];
    if (leader !== undefined && !roles.includes("none"))
      return { pids, leaderUrl: leader.clientUrl };
  }
  throw new Error(`etcd did not elect a leader within ${startTimeoutMs} ms`);
}

function roleOf(url: string): ReturnType<BareEtcdClient["role"]> {
  const client = new BareEtcdClient(url);
  return client.role().finally(() => client.close());
}

/** Reserves ports on loopback that nothing listens on. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}
