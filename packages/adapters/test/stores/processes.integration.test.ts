import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { visit } from "./http.ts";

interface Server {
  readonly child: ChildProcess;
  readonly url: string;
  readonly addresses: readonly string[];
}

const folder = mkdtempSync(join(tmpdir(), "mosaik-stores-"));
const reaper = createProcessReaper("the servers with stores");
let servers: Server[];

async function start(name: string, seeds: readonly string[]): Promise<Server> {
  const program = join(import.meta.dirname, "main.ts");
  const execArgv = ["--conditions=mosaik-source"];
  const child = fork(program, [join(folder, name), ...seeds], { execArgv });
  reaper.add(child.pid ?? 0);
  const exited = new AbortController();
  child.once("exit", (code) => exited.abort(new Error(`server ${name} exited with ${code}`)));
  const [message] = await once(child, "message", { signal: exited.signal });
  return { child, ...message };
}

function waitForLeader(): Promise<Server> {
  const find = async () => {
    const roles = await Promise.all(servers.map(({ url }) => visit(`${url}/role`)));
    return servers.find((_, at) => roles[at]?.text === "leader");
  };
  return vi.waitUntil(find, { timeout: 60_000 });
}

beforeAll(async () => {
  const first = await start("a", []);
  servers = [first, ...(await Promise.all(["b", "c"].map((name) => start(name, first.addresses))))];
  await waitForLeader();
});

afterAll(async () => {
  await reaper.close();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** Logs users in, twenty at a time, and counts those whom the next server knows at once. */
async function countSeenLogins(among: readonly Server[], logins: number): Promise<number> {
  let started = 0;
  let seen = 0;
  const logIn = async () => {
    while (started < logins) {
      const user = started++;
      const { cookie } = await visit(`${among[user % among.length]?.url}/login?user=${user}`);
      const { text } = await visit(`${among[(user + 1) % among.length]?.url}/me`, cookie);
      if (text === `${user}`) seen++;
    }
  };
  await Promise.all(Array.from({ length: 20 }, logIn));
  return seen;
}

/** Makes 1,000 requests of one client at once, and counts their statuses. */
async function flood(among: readonly Server[], client: string, onAnswer = () => {}) {
  const counts: Record<number, number> = {};
  const request = async (_: unknown, at: number) => {
    const { status } = await visit(`${among[at % among.length]?.url}/limited?client=${client}`);
    counts[status] = (counts[status] ?? 0) + 1;
    onAnswer();
  };
  await Promise.all(Array.from({ length: 1_000 }, request));
  return counts;
}

it("a login on one process is seen by the next request on another, 1,000 times of 1,000", async () => {
  expect(await countSeenLogins(servers, 1_000)).toBe(1_000);
});

it("a limit of 100 lets exactly 100 of 1,000 concurrent requests through three processes", async () => {
  expect(await flood(servers, "ann")).toEqual({ 200: 100, 429: 900 });
});

it("a SIGKILL of the leading data node fails no request to the others, and loses no login and no count", async () => {
  const leader = await waitForLeader();
  const others = servers.filter((server) => server !== leader);
  const { cookie } = await visit(`${leader.url}/login?user=early`);
  const killOnce = () => void (leader.child.killed || leader.child.kill("SIGKILL"));
  const outcomes = await Promise.all([
    flood(others, "bob", killOnce),
    countSeenLogins(others, 100),
  ]);
  expect(outcomes).toEqual([{ 200: 100, 429: 900 }, 100]);
  expect(leader.child.signalCode).toBe("SIGKILL");
  expect((await visit(`${others[0]?.url}/me`, cookie)).text).toBe("early");
});
