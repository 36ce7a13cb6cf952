// The tests share three spaces, each on a data node in a process of its own, and run in order.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dropByName } from "@mosaik/store/internal";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import {
  createLogger,
  createNode,
  defineEventLog,
  defineMap,
  defineQueue,
  type Node,
} from "mosaik";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { Interrupted } from "../src/errors.ts";
import { exitCodes } from "../src/exit.ts";
import { procedures } from "../src/inspector/procedures/index.ts";
import { authorities } from "./authority.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { golden } from "./transcript.ts";

const Prices = defineMap("prices", { schema: z.number() });
const Stock = defineMap("stock", { schema: z.number() });
const Emails = defineQueue("emails", { schema: z.string() });
const Clicks = defineEventLog("clicks", { schema: z.string(), space: "events" });
const Reports = defineQueue("reports", { schema: z.string(), space: "jobs" });

const folder = mkdtempSync(join(tmpdir(), "mosaik-spaces-"));
const reaper = createProcessReaper("the data nodes of three spaces");
const running = new Map<string, ChildProcess>();
const patience = { timeout: 120_000, interval: 1_000 };
const onTerminal = { columns: 200, env: { NO_COLOR: "1" } };
let client: Node;

const joining = () => ["--network", "spaces", "--seed", client.addresses[0] ?? ""];
const operating = () => [...joining(), "--timeout", "1m", ...asAuthority];

function startCommand(...args: string[]): ChildProcess {
  const bin = join(import.meta.dirname, "../src/bin.ts");
  const env = { ...process.env, XDG_CONFIG_HOME: folder, MOSAIK_MDNS: "off" };
  const child = spawn(process.execPath, ["--conditions=mosaik-source", bin, ...args], { env });
  reaper.add(child.pid ?? 0);
  child.stdout.resume();
  child.stderr.resume();
  return child;
}

function start(space: string): void {
  const data = ["--dir", join(folder, space), "--founders", "1", "--space", space];
  const own = ["--listen", "127.0.0.1:0", "--authority", authorities[0] ?? ""];
  running.set(space, startCommand("node", ...joining(), ...data, ...own));
}

async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

function mosaik(line: string, options: InvokeOptions = {}) {
  return invoke([...line.split(" "), ...operating()], { cwd: folder, ...options });
}

async function json(line: string, options?: InvokeOptions) {
  const { exitCode, out, err } = await mosaik(`${line} --json`, options);
  expect(exitCode, err).toBe(0);
  return JSON.parse(out);
}

const placesIn = (rows: { name: string; space: string }[]) =>
  rows.map(({ name, space }) => `${name} in ${space}`);
const places = async () => placesIn((await json("collections ls")).collections);

function whenReady(): Promise<void> {
  return vi.waitFor(async () => {
    const { dataNodes } = await json("data status");
    expect(dataNodes).toMatchObject(
      ["default", "events", "jobs"].map((space) => ({ space, state: "ready" })),
    );
  }, patience);
}

/** Keeps a job of `emails` running, so that a move of that queue stays at its first step. */
async function holdJob(): Promise<AsyncDisposable> {
  const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const emails = await client.open(Emails);
  const worker = emails.work(() => {
    started.resolve();
    return released.promise;
  });
  await emails.add("slow");
  await started.promise;
  return {
    async [Symbol.asyncDispose]() {
      released.resolve();
      await worker.close();
    },
  };
}

beforeAll(async () => {
  const log = createLogger(() => {}); // The tests restore and kill data nodes, which the client warns of.
  client = await createNode({ network: "spaces", listen: ["127.0.0.1:0"], mdns: false, log });
  for (const space of ["default", "events", "jobs"]) start(space);
  await whenReady();
  await (await client.open(Prices)).set("nail", 3);
  await (await client.open(Clicks)).append("home");
  await (await client.open(Reports)).add("daily", { id: "first" });
  await client.open(Emails);
}, 240_000);

afterAll(async () => {
  await client.close();
  await reaper.close();
  rmSync(folder, { recursive: true });
});

test("listings name the space of each row, and names are found in every space", async () => {
  expect(await places()).toEqual([
    "emails in default",
    "prices in default",
    "clicks in events",
    "reports in jobs",
  ]);
  expect((await mosaik("queues ls", onTerminal)).out).toMatch(
    /^NAME +SPACE +MODE.*\nemails +default.*\nreports +jobs/,
  );
  expect(placesIn((await json("queues ls --space jobs")).queues)).toEqual(["reports in jobs"]);
  expect((await mosaik("event-logs ls --space evnets")).err).toContain(
    "only 'default', 'events', 'jobs'",
  );

  await json('queues add reports "weekly" --id second');
  expect((await json("queues jobs reports --state waiting")).jobs).toHaveLength(2);
  await json('event-logs append clicks "cart"');
  expect(await (await client.open(Clicks)).status()).toMatchObject({ nextOffset: 2 });
  expect((await mosaik("collections get nothing key")).exitCode).toBe(3);
});

test("a lock is found by its name, and needs --space only if two spaces have it", async () => {
  const inJobs = await client.lock("deploy", { space: "jobs" });
  const inDefault = await client.lock("deploy");
  expect(placesIn((await json("data locks")).locks)).toEqual([
    "deploy in default",
    "deploy in jobs",
  ]);
  expect((await mosaik("data end-lease deploy --yes")).err).toContain("choose one with --space");
  const script = ["--", process.execPath, "-e", ""];
  const tryLock = (space: string) =>
    invoke(["lock", "deploy", "--wait", "0", "--space", space, ...joining(), ...script]);
  expect([(await tryLock("jobs")).exitCode, (await tryLock("events")).exitCode]).toEqual([124, 0]);

  await inDefault.release();
  expect(await json("data end-lease deploy --yes")).toMatchObject({ space: "jobs", ended: 1 });
  await vi.waitUntil(() => inJobs.signal.aborted, patience);
});

test("one backup has all spaces, whatever MOSAIK_SPACE says, and restores all or one", async () => {
  const { spaces } = await json("data backup all.backup", { env: { MOSAIK_SPACE: "jobs" } });
  expect(spaces).toMatchObject([{ space: "default" }, { space: "events" }, { space: "jobs" }]);
  const [prices, clicks] = [await client.open(Prices), await client.open(Clicks)];
  const state = async () => [await prices.get("nail"), (await clicks.status()).nextOffset];
  await prices.set("nail", 4);
  await clicks.append("checkout");

  await json("data restore all.backup --space events --yes");
  await vi.waitFor(async () => expect(await state()).toEqual([4, 2]), patience);
  const { saved } = await json("data restore all.backup --yes");
  await vi.waitFor(async () => expect(await state()).toEqual([3, 2]), patience);
  await json(`data restore ${saved} --yes`);
  await vi.waitFor(async () => expect(await state()).toEqual([4, 2]), patience);
});

test("a backup is restored only into its own space, and never from a part of its file", async () => {
  await json("data backup events.backup --space events");
  const other = await mosaik("data restore events.backup --space jobs --yes");
  expect(other.err).toContain("has no space 'jobs', only 'events'");
  const asGroup = await mosaik("groups restore mosaik/keyspace events.backup --yes");
  expect(asGroup.err).toContain("is a snapshot of 'mosaik/keyspace/events'");

  const { spaces } = await json("data backup whole.backup");
  const whole = readFileSync(join(folder, "whole.backup"));
  const endOfSecond = whole.indexOf("\n") + 1 + spaces[0].bytes + spaces[1].bytes;
  writeFileSync(join(folder, "cut.backup"), whole.subarray(0, endOfSecond));
  expect((await mosaik("data restore cut.backup --yes")).err).toContain("incomplete or damaged");
});

test("a move prints its plan, asks, moves under writes, and says what to put into the definitions", async () => {
  const line = "data move prices --lock price:* --to jobs";
  const dry = await mosaik(`${line} --dry-run`, onTerminal);
  expect(dry.out).toMatch(
    /from +default\nto +jobs\ndata +prices\nlocks +price:\*\n.*\npause +writes to it wait for about/,
  );
  expect((await mosaik(line)).err).toContain("add --yes");
  expect(await places()).toContain("prices in default");

  const prices = await client.open(Prices);
  let [written, isWriting] = [0, true];
  const writing = (async () => {
    for (; isWriting; written++) await prices.increment("count", 1);
  })();
  const { exitCode, out, err } = await mosaik(`${line} --yes`, onTerminal);
  isWriting = false;
  await writing;
  expect(exitCode, err).toBe(0);
  expect(err).toContain("copying while writes wait");
  expect(out).toContain("put `space: \"jobs\"` into the code that defines 'prices', 'price:*'");
  expect(await places()).toContain("prices in jobs");
  expect(await json("collections get prices count")).toMatchObject({ value: written });
  expect(await json(`${line} --yes`)).toMatchObject({ outcome: "already-there" });
});

test("a restore never undoes one half of a move, unless it is forced", async () => {
  for (const space of ["default", "jobs"]) {
    const { err } = await mosaik(`data restore all.backup --space ${space} --yes`);
    expect(err).toContain("what has moved would be in both spaces, or in neither");
  }
  await json("data restore all.backup --space events --yes");
  await json("data backup moved.backup");

  const both = "data restore all.backup --space default,jobs --yes";
  expect((await mosaik(both)).err).toContain("a move lies between the backup and the present");
  await json(`${both} --force`);
  expect((await places()).filter((one) => one.startsWith("prices"))).toEqual(["prices in default"]);
  await json("data restore moved.backup --space jobs --force --yes");
  expect((await mosaik("collections drop prices --yes")).err).toContain(
    "is in the spaces 'default', 'jobs'",
  );
  const inspector = { node: client, readKey: undefined, signal: new AbortController().signal };
  await expect(
    procedures["collection.drop"].run({ name: "prices", seen: {} }, inspector),
  ).rejects.toThrow('is in the spaces "default" and "jobs"');
  // This client has followed the move, and must still drop the copy that it is told to.
  expect(await dropByName(client.data, "prices", { space: "default" })).toBe(true);
  expect((await mosaik("collections drop prices --space default --yes")).exitCode).toBe(3);
  expect((await places()).filter((one) => one.startsWith("prices"))).toEqual(["prices in jobs"]);
  await json("data restore moved.backup --yes");
});

test("things that are used together are parted only by force", async () => {
  const Sales = defineMap("sales", { schema: z.number() });
  await Promise.all([client.open(Stock), client.open(Sales)]);
  await client.transaction(async (tx) => {
    await tx.open(Stock).set("nail", 1);
    await tx.open(Sales).set("nail", 1);
  });
  const refused = await mosaik("data move stock --to events --yes");
  expect([refused.exitCode, refused.err]).toEqual([1, expect.stringContaining("sales")]);
  const { out } = await mosaik("data move stock --to events --yes --force -o ndjson");
  const lines = out
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(lines[0].plan).toMatchObject({ from: "default", to: "events" });
  expect(lines[1]).toHaveProperty("progress.step");
  expect(lines.at(-1)).toMatchObject({ outcome: "moved", entries: 1 });
});

test.each([
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const)("%s calls a move off, and the exit code does not claim success", async (name, code) => {
  await using _job = await holdJob();
  const stop = new AbortController();
  const { exitCode, out } = await mosaik("data move emails --to jobs --drain 10m --yes", {
    signal: stop.signal,
    onErr: (text) =>
      text.includes("waiting for running jobs") && stop.abort(new Interrupted(name, code)),
  });
  expect([exitCode, JSON.parse(out).outcome]).toEqual([code, "called-off"]);
  expect((await mosaik("data move --cancel --yes")).err).toContain("no move is under way");
  expect(await places()).toContain("emails in default");
});

test("an interruption at the last step leaves the data where the command says, and never frozen", async () => {
  const stop = new AbortController();
  const interrupt = () => stop.abort(new Interrupted("SIGINT", 130));
  const { exitCode, out, err } = await mosaik("data move clicks --to jobs --yes", {
    signal: stop.signal,
    onErr: (text) => text.includes("switching") && setImmediate(interrupt),
  });
  // The commit is on its way, and either may win.
  const isMoved = JSON.parse(out).outcome === "moved";
  expect(exitCode, err).toBe(isMoved ? 0 : 130);
  expect(await places()).toContain(`clicks in ${isMoved ? "jobs" : "events"}`);
  await (await client.open(Clicks)).append("after");
});

test("a move does not interrupt a running job", async () => {
  await using _job = await holdJob();
  const { exitCode, err } = await mosaik("data move emails --to jobs --drain 100ms --yes");
  expect([exitCode, err]).toEqual([1, expect.stringMatching(/still had running jobs.*--force/s)]);
  expect(await places()).toContain("emails in default");
});

test("a move is shown, keeps backups away, and is called off by hand or when its command is killed", async () => {
  const line = "data move emails --to jobs --drain 10m --yes";
  const startMove = async () => {
    const command = startCommand(...line.split(" "), ...operating());
    await vi.waitFor(async () => {
      const { err } = await mosaik("data status");
      expect(err).toMatch(/^default: .*a move from 'default' to 'jobs'/m);
    }, patience);
    return command;
  };
  {
    await using _job = await holdJob();
    const first = await startMove();
    const files = readdirSync(folder);
    expect((await mosaik("data backup during.backup")).err).toContain("error[CONFLICT]");
    expect((await mosaik("data restore moved.backup --space jobs --yes")).err).toContain(
      "is under way",
    );
    expect(readdirSync(folder)).toEqual(files);
    expect(await json("data move --cancel --yes")).toMatchObject({ outcome: "called-off" });
    await kill(first);
    await kill(await startMove());
    await vi.waitFor(
      async () => expect((await mosaik("data status")).err).not.toContain("a move from"),
      patience,
    );
  }
  expect(await json(line)).toMatchObject({ outcome: "moved" });
  expect(await places()).toContain("emails in jobs");
});

test("the plan of a move warns of elections and schedules that do not exist", async () => {
  const stop = new AbortController();
  const elected = Promise.withResolvers<void>();
  const leading = client.lead(
    "mailer",
    async ({ signal }) => {
      elected.resolve();
      await once(signal, "abort");
    },
    { signal: stop.signal },
  );
  await elected.promise;
  const names = "--election mailer --election mialer --schedule nigthly";
  const { plan } = await json(`data move ${names} --to jobs --dry-run`);
  stop.abort();
  await Promise.allSettled([leading]);
  expect(plan.absent).toEqual(["mialer", "nigthly"]);
});

test("the transcript of a move", async () => {
  await (await client.open(defineMap("flags", { schema: z.boolean() }))).set("dark", true);
  const moving = (...args: string[]) => ["data", "move", ...args, "--quiet"];
  await golden(
    { nodes: [], join: operating() },
    "data-move",
    moving("flags", "flgas", "--to", "jobs", "--dry-run", "--json"),
    moving("flags", "--lock", "flag:*", "--to", "jobs", "--yes"),
    moving("flags", "--to", "default", "--yes"),
    moving("nothing", "--to", "jobs"),
    moving("flags"),
  );
  await client.data.drop("flags");
});

test("recovery is for one space, and is refused while that has a majority", async () => {
  expect((await mosaik("data recover --yes")).err).toContain("there is nothing to recover");
  for (const line of ["data recover --space jobs", "groups recover mosaik/keyspace/jobs"])
    expect((await mosaik(`${line} --yes`)).err).toContain("mosaik/keyspace/jobs has a majority");
});

test("a space is not forgotten if its data node leaves the catalog during a command", async () => {
  const [dying, slow] = [running.get("events"), running.get("jobs")];
  for (const child of [dying, slow]) child?.kill("SIGSTOP");
  // The command waits for the slow data node for longer than it takes to notice the death of the other.
  const listing = mosaik("event-logs ls");
  try {
    const peers = () => [...client.discovery.catalog.value.peers.values()];
    const hasJoined = () => peers().some(({ tags }) => tags.has("cli"));
    await vi.waitUntil(hasJoined, { ...patience, interval: 20 });
  } finally {
    await kill(dying);
    await listing;
    slow?.kill("SIGCONT");
    start("events");
  }
  await whenReady();
  expect((await listing).err).toContain("the space 'events' does not answer");
});

test("while a space is down, the others are listed and used, and no backup leaves it out in silence", async () => {
  await kill(running.get("default"));
  const { exitCode, out, err } = await mosaik("queues ls");
  expect(placesIn(JSON.parse(out).queues)).toEqual(["emails in jobs", "reports in jobs"]);
  expect([exitCode, err]).toEqual([
    exitCodes.unreachable,
    expect.stringContaining("the space 'default' does not answer"),
  ]);
  expect((await json("queues jobs reports --state waiting")).jobs).toHaveLength(2);
  expect((await mosaik("data status --check")).exitCode).toBe(7);

  expect((await mosaik("data backup partial.backup")).err).toContain("with --space events,jobs");
  await json("data backup partial.backup --space events,jobs");
  await json("data backup folder.backup --from-dir default");
  start("default");
  await whenReady();
  await json("data restore folder.backup --yes");
  expect(await places()).toContain("sales in default");
});

test("nor does a backup leave out a space whose data nodes were stopped", async () => {
  const stopped = running.get("events");
  if (stopped?.kill("SIGTERM")) await once(stopped, "exit");
  await vi.waitUntil(() => !client.data.client.spaces().served.includes("events"), patience);
  await vi.waitFor(async () => {
    const { err } = await mosaik("data backup stopped.backup");
    expect(err).toContain("the space 'events' does not answer: none of its data nodes answers");
  }, patience);
  await json("data backup stopped.backup --space default,jobs");
});

test("a name that may be in a stopped space is not called unknown", async () => {
  const lines = ["event-logs show clicks", "collections drop clicks --yes", "collections ls"];
  const results = await Promise.all(lines.map((line) => mosaik(line)));
  for (const { err } of results) expect(err).toContain("mosaik data retire events --force");
  for (const { exitCode } of results) expect(exitCode).toBe(exitCodes.unreachable);
});
