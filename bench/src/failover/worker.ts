// The client of one side, which also starts its servers and injects their faults.
import { setTimeout as sleep } from "node:timers/promises";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, type Cluster, capMs } from "./calls.ts";
import { type Fault, inject } from "./faults.ts";
import { createHosts, hosts } from "./hosts.ts";
import { startEtcdOnHosts } from "./sides/etcd.ts";
import { startOurs } from "./sides/ours.ts";

const writeEveryMs = 20;
/** Writes are steady once they have been confirmed for `forMs` without a gap above `gapMs`. */
const steady = { forMs: 500, gapMs: 250 };

let started: Cluster | undefined;

const answers: Answers<Calls> = {
  async start({ side, ...site }) {
    started = side === "ours" ? await startOurs(site) : startEtcdOnHosts(site);
    await awaitLeader(started);
    return null;
  },
  async trial(fault) {
    if (started === undefined) throw new Error("no cluster has been started");
    await using cluster = started;
    return await measureGap(cluster, fault);
  },
};

/** Returns the index of the leader, once all servers know a leader. */
async function awaitLeader({ servers }: Cluster): Promise<number> {
  for (;;) {
    const roles = await Promise.all(servers.map((server) => server.role()));
    if (roles.includes("leader") && !roles.includes("none")) return roles.indexOf("leader");
    await sleep(50);
  }
}

async function measureGap(cluster: Cluster, fault: Fault): Promise<number | "capped"> {
  let number = 0;
  let longestMs = 0;
  let confirmedMs = performance.now();
  let steadySinceMs = confirmedMs;
  const confirmed = (): void => {
    const nowMs = performance.now();
    if (nowMs - confirmedMs > steady.gapMs) steadySinceMs = nowMs;
    longestMs = Math.max(longestMs, nowMs - confirmedMs);
    confirmedMs = nowMs;
  };
  // A write that fails is simply not confirmed.
  using _writes = setInterval(
    () => cluster.write(number++).then(confirmed, () => {}),
    writeEveryMs,
  );
  while (confirmedMs - steadySinceMs < steady.forMs) await sleep(writeEveryMs);

  const at = await awaitLeader(cluster);
  const [leader, host] = [cluster.servers[at], hosts[at]];
  if (leader === undefined || host === undefined) throw new Error("the leader has no host");
  const others = cluster.servers.filter((server) => server !== leader);
  longestMs = 0;
  steadySinceMs = performance.now();
  using _fault = inject(fault, leader.pid, host);
  for (const endMs = performance.now() + capMs; performance.now() < endMs; await sleep(50)) {
    const isFlowing = performance.now() - confirmedMs < steady.gapMs;
    if (!isFlowing || confirmedMs - steadySinceMs < steady.forMs) continue;
    const roles = await Promise.all(others.map((server) => server.role()));
    if (roles.includes("leader")) return longestMs;
  }
  return "capped";
}

serveCalls<Calls>(async () => {
  createHosts();
  return answers;
}, ["trial"]);
