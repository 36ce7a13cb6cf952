import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { Interrupted } from "../src/errors.ts";
import { type Cluster, nextMessage, startCluster } from "./cluster.ts";
import { asAuthority, type InvokeOptions, invoke } from "./invoke.ts";
import { normalised } from "./transcript.ts";

// The output of these commands, and their failures, are in the transcripts of live.integration.test.ts.
let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const writing = asAuthority;

/** Runs a command and interrupts it after a number of output lines. */
const interrupted = (args: readonly string[], lines: number, options: InvokeOptions = {}) =>
  invoke([...args, ...cluster.join], { ...options, until: new RegExp(`(.*\n){${lines}}`) });

describe("continuous commands", () => {
  test("events prints past and new events with their nodes", async () => {
    const args = ["events", "--old", "--kind", "group.leader-changed"];
    const shown = await interrupted(args, 1, { columns: 240, env: { NO_COLOR: "1" } });
    expect(shown.exitCode).toBe(130);
    expect(normalised(shown.out, cluster.nodes)).toMatch(
      /^CLOCK {2}member-\d group\.leader-changed .*leader=member-\d\n/,
    );
    const reported = await interrupted([...args, "-o", "json"], 1);
    expect(normalised(reported.out, cluster.nodes)).toMatch(
      /^\{"v":1,"event":"group.leader-changed","peer":"<member-\d>","at":"DATE","facts":\{/,
    );
  });

  test("SIGTERM ends an import that waits for input, and not as a success", async () => {
    const stop = new AbortController();
    async function* silence(): AsyncGenerator<string> {
      stop.abort(new Interrupted("SIGTERM", 143));
      yield await new Promise<string>(() => {});
    }
    const args = ["collections", "import", "prices", ...writing, ...cluster.join];
    const ended = await invoke(args, { input: silence(), signal: stop.signal });
    expect(ended).toMatchObject({ exitCode: 143, out: "" });
  });

  test("a snapshot that SIGTERM interrupts is not a success", async () => {
    const signal = AbortSignal.abort(new Interrupted("SIGTERM", 143));
    const args = ["groups", "backup", "counter", "interrupted.state", ...cluster.join];
    expect(await invoke(args, { signal })).toMatchObject({ exitCode: 143, out: "" });
  });

  test("streams sub prints items and gaps, up to the limit", async () => {
    const args = ["streams", "sub", "sensor.reading", "--limit", "3"];
    const { exitCode, out, err } = await invoke([...args, ...cluster.join]);
    expect(exitCode).toBe(0);
    const items = out
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    expect(items).toHaveLength(3);
    expect(items[0]).toMatchObject({ v: 1, item: { celsius: expect.any(Number) } });
    expect(err).toContain("subscribed to 'sensor.reading' from 1 producers");
  });

  test("streams sub prints only matching items", async () => {
    const args = ["streams", "sub", "sensor.reading", "--filter", "celsius > 22", "--limit", "3"];
    const { exitCode, out } = await invoke([...args, "-o", "value", ...cluster.join]);
    const celsius = out
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).celsius);
    expect(exitCode).toBe(0);
    expect(celsius).toHaveLength(3); // 20 to 24 come in turn
    for (const each of celsius) expect(each).toBeGreaterThan(22);
    const misused = await invoke([...args, "--filter", "warm", ...cluster.join]);
    expect(misused).toMatchObject({ exitCode: 2, out: "" });
  });

  test("streams sub prints the items that match a schema, and says why others do not", async () => {
    const cwd = mkdtempSync(join(tmpdir(), "mosaik-schema-"));
    const cold = `{ "~standard": { version: 1, vendor: "test", validate: (value) => value.celsius > 22 ? { issues: [{ message: "too warm" }] } : { value } } }`;
    writeFileSync(join(cwd, "cold.mjs"), `export default ${cold};`);
    writeFileSync(join(cwd, "none.mjs"), "export const schema = 1;");
    const sub = (file: string) =>
      invoke(
        ["streams", "sub", "sensor.reading", "--schema", file, "--limit", "4", ...cluster.join],
        { cwd },
      );
    const { exitCode, out, err } = await sub("cold.mjs");
    expect(exitCode).toBe(0);
    for (const line of out.trim().split("\n")) {
      expect(JSON.parse(line).item.celsius).toBeLessThanOrEqual(22);
    }
    expect(normalised(err, cluster.nodes)).toContain(
      "member-1: the value does not fit its schema: too warm",
    );
    expect(await sub("none.mjs")).toMatchObject({ exitCode: 2, out: "" });
    expect(await sub("missing.mjs")).toMatchObject({ exitCode: 1, out: "" });
  });

  test("collections set asks before it adds the first key of another type", async () => {
    const edit = (...args: string[]) =>
      invoke(["collections", ...args, ...writing, ...cluster.join]);
    const refused = await edit("set", "prices", "1001", "7");
    expect(refused.exitCode).toBe(2);
    expect(refused.err).toContain("the key 1001 is a number, but the other keys are strings");
    expect(refused.err).toContain(`'"1001"'`);
    expect((await edit("delete", "prices", "1001", "--yes")).exitCode).not.toBe(0);
    for (const args of [
      ['"1001"', "7"],
      ["1001", "7", "--yes"],
      ["1002", "7"],
    ])
      expect((await edit("set", "prices", ...args)).exitCode).toBe(0);
    for (const key of ['"1001"', "1001", "1002"])
      expect((await edit("delete", "prices", key, "--yes")).exitCode).toBe(0);
  });

  test("collections watch prints current items and changes", async () => {
    const watching = interrupted(["collections", "watch", "prices", "--prefix", "ki"], 1);
    const set = ["collections", "set", "prices", "kiwi", "9", ...writing, ...cluster.join];
    expect((await invoke(set)).exitCode).toBe(0);
    const { exitCode, out } = await watching;
    expect(exitCode).toBe(130);
    const written = JSON.parse(out);
    expect(written).toMatchObject({ change: "set", key: "kiwi", value: 9 });
  });

  test("collections watch runs a command for each item and change, one after the other", async () => {
    const file = join(mkdtempSync(join(tmpdir(), "mosaik-watch-")), "changes");
    const script = `require("fs").appendFileSync(${JSON.stringify(file)}, [process.env.MOSAIK_CHANGE, process.env.MOSAIK_KEY, process.env.MOSAIK_VALUE].join(" ") + "\\n"); process.exit(3)`;
    const written = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
    const stop = new AbortController();
    const args = ["collections", "watch", "prices", "--prefix", "fi", ...cluster.join];
    const watching = invoke([...args, "--", process.execPath, "-e", script], {
      signal: stop.signal,
    });
    const edit = async (...edited: readonly string[]) =>
      expect((await invoke([...edited, ...writing, ...cluster.join])).exitCode).toBe(0);
    await edit("collections", "set", "prices", "fig", "7");
    await vi.waitUntil(() => written() === 'set "fig" 7\n', 60_000);
    await edit("collections", "delete", "prices", "fig", "--yes");
    await vi.waitUntil(() => written() === 'set "fig" 7\ndelete "fig" \n', 60_000);
    stop.abort(new Interrupted("SIGINT", 130));
    const { exitCode, out, err } = await watching;
    expect({ exitCode, out }).toEqual({ exitCode: 130, out: "" });
    expect(err).toContain("exited with 3");
    const much = await invoke(["collections", "watch", "prices", "a", "b", ...cluster.join]);
    expect(much).toMatchObject({ exitCode: 2, out: "" });
  });
});

describe("commands that change something", () => {
  test("streams pub reaches consumers", async () => {
    const [, second] = cluster.nodes;
    if (second === undefined) throw new Error("there are three");
    const item = nextMessage(second.child, "item");
    const args = ["streams", "pub", "sensor.command", "--json", ...cluster.join];
    const { exitCode, out } = await invoke(args, { input: '{"do":"reset"}\n' });
    expect({ exitCode, ...JSON.parse(out) }).toMatchObject({ exitCode: 0, sent: 1, consumers: 1 });
    expect(await item).toMatchObject({ item: { do: "reset" } });
  });

  test("an invite is enough to join the network", async () => {
    const made = await invoke(["tickets", "invite", ...cluster.join]);
    const args = ["peers", "ls", "--network", made.out.trim(), "-o", "table"];
    const { exitCode, out } = await invoke(args);
    expect(exitCode).toBe(0);
    for (const { name } of cluster.nodes) expect(out).toContain(name);
  });

  test("groups step-down changes the leader, which groups leader follows", async () => {
    const args = ["groups", "step-down", "counter", ...cluster.join];
    const done = await invoke([...args, "--yes", "--json", ...writing]);
    expect(done).toMatchObject({ exitCode: 0 });
    const { to } = JSON.parse(done.out);
    const leads = ["groups", "leader", "counter", ...cluster.join];
    await vi.waitFor(async () => expect((await invoke(leads)).out).toBe(`${to}\n`), 60_000);
    const watched = await interrupted(["groups", "leader", "counter", "--watch", "200ms"], 1);
    expect(JSON.parse(watched.out)).toMatchObject({ leader: to });
  });

  test("groups configure prints the settings of a group, and changes those that are given", async () => {
    const args = ["groups", "configure", "counter", ...cluster.join];
    const settings = async (...more: readonly string[]) => {
      const { exitCode, out, err } = await invoke([...args, ...more, "--json"]);
      expect({ exitCode, err }).toMatchObject({ exitCode: 0 });
      return JSON.parse(out);
    };
    const before = await settings();
    expect(before).toMatchObject({ minVoters: 2, maxVoters: 3 });
    const changed = { ...before, minVoters: 1, maxVoters: 5 };
    const wanted = ["--min-voters", "1", "--voters", "5"];
    expect((await invoke([...args, ...wanted, "--yes"])).exitCode).toBe(6);
    expect(await settings(...wanted, "--yes", ...writing)).toEqual(changed);
    expect(await settings()).toEqual(changed);
    const impossible = await invoke([...args, "--voters", "9", "--yes", ...writing]);
    expect(impossible.exitCode).not.toBe(0);
    expect(impossible.err).toContain("maxVoters must be from 1 to 7");
    const { out } = await invoke([...args, "-o", "table"]);
    expect(out).toContain("voters      5, at least 1\n");
  });
});

describe("lock", () => {
  const file = join(mkdtempSync(join(tmpdir(), "mosaik-lock-")), "token");

  test("runs a command while holding the lock, with the fencing token, and returns its exit code", async () => {
    const script = `require("fs").writeFileSync(${JSON.stringify(file)}, process.env.MOSAIK_FENCING_TOKEN); process.exit(9)`;
    const args = ["lock", "nightly", ...cluster.join];
    const { exitCode, err } = await invoke([...args, "--", process.execPath, "-e", script]);
    expect({ exitCode, err }).toMatchObject({ exitCode: 9 });
    expect(readFileSync(file, "utf8")).toMatch(/^[1-9]\d*$/);
    expect(err).toContain("holding the lock 'nightly' with token");
  });

  test("stops the subprocesses of the command on SIGTERM, waits for them, and does not report success", async () => {
    const work = `trap 'echo stopped > "$0"; exit' TERM; echo started > "$0"; for i in $(seq 600); do sleep 0.1; done`;
    const script = ["sh", "-c", 'sh -c "$0" "$1" 2> /dev/null; true', work, file];
    const stop = new AbortController();
    const running = invoke(["lock", "nightly", ...cluster.join, "--", ...script], {
      signal: stop.signal,
    });
    await vi.waitFor(() => expect(readFileSync(file, "utf8")).toBe("started\n"), 60_000);
    stop.abort(new Interrupted("SIGTERM", 143));
    expect((await running).exitCode).toBe(143);
    expect(readFileSync(file, "utf8")).toBe("stopped\n");
  });
});

test("a read key from standard input serves all inspections of a command", async () => {
  const args = ["data", "status", "--read-key-file", "-", ...writing, ...cluster.join];
  const { exitCode, err } = await invoke(args, { input: "5d0c1b7e9a3f48628c4e7b1a0f9d3e52" });
  expect(exitCode, err).toBe(0);
});

test("status does not take the address of a node's metrics from the environment", async () => {
  const env = { MOSAIK_METRICS: "192.0.2.1:9464" };
  const { out, err } = await invoke(["status", "--json", ...cluster.join], { env });
  expect(err).toBe("");
  expect(JSON.parse(out)).toHaveProperty("summary");
});
