import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "@mosaik/primitives/system";
import {
  createGroupKey,
  createNode,
  defineMap,
  defineStream,
  type Logger,
  lanTimings,
  type NodeOptions,
  silentLogger,
} from "mosaik";
import { memoryStorage, type NodeHandle, noMachine } from "mosaik/advanced";
import { afterEach, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { invoke } from "./invoke.ts";
import { startMember } from "./start-member.ts";

const secret = "f10f670fe58b90f58eb28f1e2e94a3b9";
const open: NodeHandle[] = [];

async function node(init: Partial<NodeOptions> = {}) {
  const started = await createNode({ network: "ward", listen: ["127.0.0.1:0"], ...init });
  open.push(started);
  return started;
}

afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close();
});

test("two nodes with one key warn of each other, and the doctor explains it", async () => {
  const warned: string[] = [];
  const log: Logger = {
    ...silentLogger,
    error: (message, facts) => warned.push(`${message} ${JSON.stringify(facts)}`),
    child: () => log,
  };
  const first = await node();
  const seeds = [at(first)];
  const secretKey = new Uint8Array(32).fill(7);
  const one = await node({ seeds, secretKey, log });
  const other = await node({ seeds, secretKey, log });
  await vi.waitUntil(() => warned.length >= 2, 30_000);
  const { exitCode, broken } = await doctor(ward(first));
  const told = broken.flatMap(({ text }) => (/run with the key of/.test(text) ? [text] : []));
  for (const text of [...told, ...warned]) {
    expect(text).toContain(at(one).replace(/\/p2p.*/, ""));
    expect(text).toContain(at(other).replace(/\/p2p.*/, ""));
  }
  expect([exitCode, told.length, warned.length]).toEqual([7, 1, 2]);
});

interface Reported {
  readonly check: string;
  readonly level: string;
  readonly text: string;
  readonly remedy?: string;
}

async function doctor(args: readonly string[], cwd?: string) {
  const options = cwd === undefined ? {} : { cwd };
  const { exitCode, out, err } = await invoke(["doctor", "--json", ...args], options);
  expect(err).toBe("");
  const { findings }: { findings: Reported[] } = JSON.parse(out);
  const broken = findings.filter(({ level }) => level !== "ok");
  return { exitCode, findings, broken };
}

const at = (of: NodeHandle) => of.addresses[0] ?? "";
const ward = (of: NodeHandle) => ["--network", "ward", "--seed", at(of)];

test("a healthy node has no findings", async () => {
  const first = await node();
  const second = await node({ seeds: [at(first)] });
  const key = createGroupKey();
  const joined = { key, founders: 2, storage: memoryStorage() };
  const [one] = await Promise.all([
    first.groups.join(noMachine, joined),
    second.groups.join(noMachine, { ...joined, storage: memoryStorage() }),
  ]);
  await one.when.online();
  const data = mkdtempSync(join(tmpdir(), "mosaik-doctor-"));
  const { exitCode, broken, findings } = await doctor([
    ...ward(second),
    "--listen",
    "127.0.0.1:0",
    "--dir",
    data,
  ]);
  expect(broken).toEqual([]);
  expect(exitCode).toBe(0);
  const checks = findings.map(({ check }) => check);
  for (const check of ["runtime", "packages", "listen", "disk", "seed", "network"]) {
    expect(checks).toContain(check);
  }
  const { out } = await invoke(["doctor", ...ward(second)], {
    columns: 100,
    env: { NO_COLOR: "1" },
  });
  expect(out).toMatch(/^ok +network +2 nodes, 1 group healthy, no problems; the next loss/m);
});

describe("problems are reported", () => {
  /** Checks the first finding that is not ok. */
  async function names(
    args: readonly string[],
    expected: Partial<Reported>,
    words: RegExp,
    cwd?: string,
  ) {
    const { exitCode, broken } = await doctor(args, cwd);
    expect(broken[0]).toMatchObject({ ...expected, text: expect.stringMatching(words) });
    expect(broken[0]?.remedy).not.toBe("");
    expect(exitCode).toBe(expected.level === "warn" ? 0 : 7);
  }

  test("a folder that does not exist yet is checked, and not left behind", async () => {
    const parent = mkdtempSync(join(tmpdir(), "mosaik-doctor-"));
    const { findings } = await doctor(["--dir", join(parent, "new", "data")]);
    expect(findings.find(({ check }) => check === "disk")?.text).toContain("is writable");
    expect(readdirSync(parent)).toEqual([]);
    rmSync(parent, { recursive: true });
  });

  test("a folder that cannot be created", async () => {
    const args = [...ward(await node()), "--dir", join(import.meta.filename, "data")];
    await names(args, { check: "disk", level: "fail" }, /is not writable: ENOTDIR/);
  });

  test("a wrong network", async () => {
    const first = await node();
    const args = ["--network", "board", "--seed", at(first)];
    await names(args, { check: "seed", level: "fail" }, /WRONG_NETWORK/);
  });

  test("a wrong secret", async () => {
    const first = await node({ secret });
    const args = [...ward(first), "--secret-env", "OTHER"];
    const { exitCode, out } = await invoke(["doctor", "--json", ...args], {
      env: { OTHER: "7c1e9a40b35fd8266e04c7f1a9b28d53" },
    });
    expect(exitCode).toBe(7);
    expect(out).toContain("WRONG_NETWORK");
    await names(ward(first), { check: "seed", level: "fail" }, /WRONG_NETWORK/);
  });

  test("a seed that does not answer", async () => {
    const args = ["--network", "ward", "--seed", "127.0.0.1:1", "--timeout", "5s"];
    await names(args, { check: "seed", level: "fail" }, /nothing listens there.*UNAVAILABLE/);
  });

  test("a clock that is an hour off", async () => {
    const clock = { ...systemClock, now: () => Date.now() + 3_600_000 };
    const ahead = await createNode({
      network: "ward",
      listen: ["127.0.0.1:0"],
      tuning: { system: { clock } },
    });
    open.push(ahead);
    await names(ward(ahead), { check: "clock", level: "warn" }, /clock.* is 3\d{3} s behind/);
  });

  test("two versions of one library", async () => {
    const cwd = mkdtempSync(join(tmpdir(), "mosaik-doctor-"));
    for (const [folder, version] of [
      ["node_modules/@libp2p/interface", "3.3.0"],
      ["node_modules/some-library/node_modules/@libp2p/interface", "2.11.0"],
    ] as const) {
      mkdirSync(join(cwd, folder), { recursive: true });
      writeFileSync(join(cwd, folder, "package.json"), JSON.stringify({ version }));
    }
    const first = await node();
    const words = /@libp2p\/interface is installed in 2 versions: 2.11.0, 3.3.0/;
    await names(ward(first), { check: "packages", level: "fail" }, words, cwd);
  });

  test("a port that is taken", async () => {
    const first = await node();
    const args = [...ward(first), "--listen", at(first)];
    await names(args, { check: "listen", level: "fail" }, /is in use/);
  });

  test("a full disk", async () => {
    const data = mkdtempSync(join(tmpdir(), "mosaik-doctor-"));
    symlinkSync("/dev/full", join(data, ".mosaik-doctor"));
    const first = await node();
    const args = [...ward(first), "--dir", data];
    await names(args, { check: "disk", level: "fail" }, /the disk of .* is full/);
  });

  test("a predicate that refuses", async () => {
    const Reading = defineStream("sensor.reading");
    const first = await node();
    const second = await node({ seeds: [at(first)] });
    first.streams.produce(Reading, { allow: () => false });
    const consumer = second.streams.consume(Reading);
    await vi.waitUntil(() => consumer.refusals.size > 0, { timeout: 60_000 });
    const words = /receives nothing from sensor.reading: .*`allow` rule rejects/;
    await names(ward(first), { check: "network", level: "fail" }, words);
    const peers = [first.peer.slice(0, 8), second.peer.slice(0, 8)] as const;
    const { out } = await invoke(["peers", "why", ...peers, "--json", ...ward(first)]);
    expect(JSON.parse(out)).toMatchObject({
      v: 1,
      causes: [{ kind: "refused-by-predicate" }, { kind: "connected" }],
    });
  });

  test("a quorum that is lost", async () => {
    const first = await node();
    const key = createGroupKey();
    const other = startMember({ network: "ward", seed: at(first), key });
    const group = { founders: 2, timings: lanTimings };
    const one = await first.groups.join(noMachine, { ...group, key, storage: memoryStorage() });
    await one.when.online();
    other.kill("SIGKILL"); // one that closes gives its vote back
    await one.when.offline();
    const words = /cannot commit: 1 of 2 voters are present/;
    await names(ward(first), { check: "network", level: "fail" }, words);
  });
});

test("the doctor does not say that WebRTC works if its package is missing", () => {
  const checks = new URL("../src/commands/doctor/local-checks.ts", import.meta.url);
  const program = `
    import { registerHooks } from "node:module";
    registerHooks({ resolve: (name, _, next) => next(name === "@libp2p/webrtc" ? "@libp2p/absent" : name) });
    const { webrtcCheck } = await import("${checks}");
    console.log((await webrtcCheck()).text);`;
  const args = ["--conditions=mosaik-source", "--input-type=module", "--eval", program];
  const env = { ...process.env, NODE_OPTIONS: "" }; // the bundle of the tests has resolved its imports already
  expect(String(execFileSync(process.execPath, args, { env }))).toContain(
    "WebRTC is not installed",
  );
});

test("the doctor finds names that are in two spaces", async () => {
  const Orders = (space: string) => defineMap("orders", { schema: z.number(), space });
  const home = await node({ data: "memory", founders: 1, space: "default" });
  await (await home.open(Orders("default"))).set("a", 1);
  await (await home.open(defineMap("prices", { schema: z.number() }))).set("a", 1);
  void home.schedule("cleanup", "0 3 * * *", () => {});
  // The other space gets its names from a default space that is then lost.
  const lost = await node({ data: "memory", founders: 1, space: "default" });
  const space = "events";
  const events = await node({ data: "memory", founders: 1, space });
  await events.connect(at(lost));
  await (await events.open(Orders(space))).set("a", 2);
  void events.schedule("cleanup", "0 3 * * *", () => {}, { space });
  await home.lock("import");
  await events.lock("import", { space });
  await home.lock("export");
  for (const one of [home, events])
    await vi.waitUntil(async () => !(await one.schedule.list().next()).done, 30_000);
  await lost.close();
  await events.connect(at(home));
  await vi.waitUntil(() => home.data.client.spaces().served.length === 2, 30_000);
  const { exitCode, findings } = await doctor(ward(home));
  const texts = findings.flatMap(({ check, text }) => (check === "spaces" ? [text] : []));
  expect(texts.sort()).toEqual([
    expect.stringContaining("the collection orders exists in the spaces default and events"),
    expect.stringContaining("the lock import is held in the spaces default and events"),
    expect.stringContaining("the schedule cleanup exists in the spaces default and events"),
  ]);
  expect(exitCode).toBe(7);
});
