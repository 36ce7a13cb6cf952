import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { readSnapshot } from "@mosaik/groups";
import { createNode, silentLogger } from "mosaik";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type Cluster, startCluster } from "./cluster.ts";
import { Counter } from "./counter.ts";
import { asAuthority, emptyFolder, invoke } from "./invoke.ts";
import { golden as goldenAt, type Run } from "./transcript.ts";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const key = { GOLDEN_KEY: "218ba46e5312d3b5c0a70bace4b41922" };

/** Compares transcripts of commands in the cluster. */
const golden = (name: string, ...runs: readonly (Run | readonly string[])[]) =>
  goldenAt(
    cluster,
    name,
    ...runs.map((run) => ({ env: key, ...("args" in run ? run : { args: run }) })),
  );

/** Interrupts a command after a number of lines. */
const lines = (count: number): Pick<Run, "until"> => ({ until: new RegExp(`(.*\n){${count}}`) });
const writing = asAuthority;

test("peers watch", () =>
  golden("peers-watch", { args: ["peers", "watch"], ...lines(3) }, [
    "peers",
    "watch",
    ...elsewhere("other"),
  ]));

// before others subscribe, which it would show
test("events", () =>
  golden(
    "events",
    { args: ["events", "--old", "--kind", "stream.subscribed"], ...lines(2), sorted: true },
    ["events", ...elsewhere("other")],
  ));

describe("peers", () => {
  test("ls", () =>
    golden(
      "peers-ls",
      ["peers", "ls"],
      ["peers", "ls", "--with-tag", "member-2"],
      ["peers", "ls", "--network", "golden"],
      ["peers", "ls", "--network", "mosaik:rubbish"],
    ));
  test("show", () =>
    golden(
      "peers-show",
      ["peers", "show", cluster.nodes[1]?.peer.slice(0, 8) ?? ""],
      ["peers", "show", "ffffffff"],
    ));
  test("ping", () =>
    golden(
      "peers-ping",
      ["peers", "ping", cluster.nodes[2]?.peer ?? "", "--count", "2"],
      ["peers", "ping", "ffffffff"],
    ));
  test("graph", () =>
    golden(
      "peers-graph",
      ["peers", "graph"],
      ["peers", "graph", "--as", "mermaid"],
      ["peers", "graph", "--network", "golden", "--seed", "127.0.0.1:1"],
    ));
  test("why", () => {
    const [first = "", second = ""] = cluster.nodes.map(({ peer }) => peer.slice(0, 8));
    return golden(
      "peers-why",
      ["peers", "why", first, second],
      ["peers", "why", first, "ffffffff"],
    );
  });
});

describe("data", () => {
  test("status", () =>
    golden("data-status", ["data", "status"], ["data", "status", "--timeout", "1ms"]));
  test("can-stop", () =>
    golden(
      "data-can-stop",
      ["data", "can-stop", "member-2", "--timeout", "1m"],
      ["data", "can-stop", "nobody", "--timeout", "5s"],
    ));
  test("locks", () =>
    golden("data-locks", ["data", "locks"], ["data", "locks", "--timeout", "1ms"]));
  test("schedules", () =>
    golden("data-schedules", ["data", "schedules"], ["data", "schedules", "--timeout", "1ms"]));
  test("backup", () =>
    golden(
      "data-backup",
      ["data", "backup", "golden.backup"],
      ["data", "backup", "golden.backup"],
      ["data", "backup", "other.backup", "--json"],
    ));
  // A restore that succeeds is in backup.integration.test.ts, and a recovery in operations.integration.test.ts.
  test("restore", () =>
    golden(
      "data-restore-refused",
      ["data", "restore", "golden.backup", ...writing],
      ["data", "restore", "none.backup", ...writing],
    ));
  test("lock", () =>
    golden(
      "lock",
      ["lock", "nightly", "--", "true"],
      ["lock", "stocktaking", "--wait", "0", "--", "true"],
      ["lock", "nightly"],
    ));
  test("end-lease", () =>
    golden(
      "data-end-lease",
      ["data", "end-lease", "cleanup", "--kind", "schedule", "--yes", ...writing],
      ["data", "end-lease", "none", "--yes", ...writing],
      ["data", "end-lease", "stocktaking", "--force", "--yes", ...writing, "--json"],
    ));
});

describe("collections", () => {
  test("ls", () =>
    golden("collections-ls", ["collections", "ls"], ["collections", "ls", "--timeout", "1ms"]));
  test("get", () =>
    golden(
      "collections-get",
      ["collections", "get", "prices", "apple"],
      ["collections", "get", "prices", "none"],
    ));
  test("keys", () =>
    golden(
      "collections-keys",
      ["collections", "keys", "prices"],
      ["collections", "keys", "prices", "--prefix", "p"],
      ["collections", "keys", "none"],
    ));
  test("watch", () =>
    golden(
      "collections-watch",
      { args: ["collections", "watch", "prices", "--prefix", "pe"], ...lines(1) },
      ["collections", "watch", "none"],
      ["collections", "watch", "prices", "apple", "pear"],
    ));
  test("set and delete", () => {
    const set = ["collections", "set", "prices", "plum"];
    const del = ["collections", "delete", "prices", "plum"];
    return golden(
      "collections-set-delete",
      [...set, "5", ...writing],
      [...set, "5"],
      [...set, "none", ...writing],
      [...set, "5", "--ttl", "1h", ...writing],
      ["collections", "get", "prices", "plum"],
      [...del, ...writing],
      [...del, "--yes", ...writing],
      [...del, "--yes", ...writing],
      [...set, "5", ...writing, "--json"],
      [...del, "--yes", ...writing, "--json"],
    );
  });
  test("export", () =>
    golden(
      "collections-export",
      ["collections", "export", "prices"],
      ["collections", "export", "none"],
    ));
  test("import of what was exported", async () => {
    const { out } = await invoke(["collections", "export", "prices", ...cluster.join]);
    const args = ["collections", "import", "prices", ...writing];
    await golden(
      "collections-import",
      { args, input: out },
      { args, input: '"rubbish"' },
      { args: ["collections", "import", "prices"], input: out },
    );
  });
});

describe("streams", () => {
  test("show", () =>
    golden("streams-show", ["streams", "show", "sensor.reading"], ["streams", "show", "none"]));
  test("ls", () =>
    golden("streams-ls", ["streams", "ls"], ["streams", "ls", ...elsewhere("other")]));
  test("sub", () => {
    const sub = ["streams", "sub", "sensor.reading", "--limit", "2"];
    return golden(
      "streams-sub",
      sub,
      [...sub, "-o", "value", "--filter", "celsius >= 21"],
      [...sub, "--filter", "warm"],
      ["streams", "sub", "no.producer", "--timeout", "1500ms"],
    );
  });
  test("pub", () =>
    golden(
      "streams-pub",
      ["streams", "pub", "sensor.command", '{"do":"reset"}', "--count", "2"],
      ["streams", "pub", "sensor.command", "reset"],
      ["streams", "pub", "no.consumer", "1", "--timeout", "1500ms"],
    ));
});

describe("functions", () => {
  test("call", () => {
    const call = ["functions", "call", "pricing.quote"];
    return golden(
      "functions-call",
      [...call, '{"sku":"A1"}'],
      [...call, '{"sku":"A1"}', "--all"],
      [...call, '{"sku":"B2"}'],
      [...call, "A1"],
      ["functions", "call", "no.function"],
    );
  });
  test("ls", () =>
    golden("functions-ls", ["functions", "ls"], ["functions", "ls", ...elsewhere("other")]));
});

describe("groups", () => {
  test("ls", () =>
    golden("groups-ls", ["groups", "ls"], ["groups", "ls", "--secret-env", "GOLDEN_KEY"]));
  test("status", () =>
    golden("groups-status", ["groups", "status", "counter"], ["groups", "status", "x"]));
  test("leader", () =>
    golden("groups-leader", ["groups", "leader", "counter"], ["groups", "leader", "x"]));
  test("log", () =>
    golden("groups-log", ["groups", "log", "counter", "--limit", "6"], ["groups", "log", "x"]));
  test("in a pipe, a query prints only its answer", async () => {
    expect((await invoke(["groups", "query", "counter", "total", ...cluster.join])).out).toBe(
      "3\n",
    );
  });

  test("query", () => {
    const query = ["groups", "query", "counter"];
    const day = '{"json":"2030-01-01T00:00:00.000Z","meta":{"values":["Date"],"v":1}}';
    return golden(
      "groups-query",
      [...query, "total"],
      [...query, "dayAfter", day],
      [...query, "dayAfter", "1"],
      [...query, "dayAfter", "monday"],
      [...query, "sum"],
      ["groups", "query", "mosaik/keyspace", "state"],
    );
  });
  test("backup", async () => {
    const cwd = join(emptyFolder, "snapshots");
    mkdirSync(cwd);
    const backUp = ["groups", "backup", "counter"];
    await golden(
      "groups-backup",
      { args: [...backUp, "counter.state"], cwd },
      { args: [...backUp, "counter.state"], cwd },
      { args: [...backUp, "nowhere/counter.state"], cwd },
      { args: ["groups", "backup", "x", "x.state"], cwd },
      { args: [...backUp, "again.state", "--json", "--from", cluster.nodes[1]?.peer ?? ""], cwd },
    );
    expect(readdirSync(cwd)).toEqual(["again.state", "counter.state"]);
    const backup = await readSnapshot(Counter, [readFileSync(join(cwd, "again.state"))]);
    expect(backup.head).toMatchObject({ machine: "counter", position: 6 });
    expect(backup.query("total")).toBe(3);
  });
});

describe("diagnostics", () => {
  test("doctor", async () => {
    await using healthy = await createNode({
      network: "healthy",
      listen: ["127.0.0.1:0"],
      log: silentLogger,
    });
    const seed = healthy.addresses[0]?.replace(/\/p2p.*/, "") ?? "";
    await golden(
      "doctor",
      ["doctor"],
      ["doctor", "--network", "healthy", "--seed", seed],
      ["doctor", ...elsewhere("other")],
    );
  });
  test("metrics", () =>
    golden(
      "metrics",
      {
        args: ["metrics", cluster.nodes[0]?.peer ?? ""],
        show: (out) => out.match(/.*mosaik_group_lag.*\n/g)?.join("") ?? "",
      },
      ["metrics", "ffffffff"],
      { args: ["metrics", "--json"], show: (out) => `${out.slice(0, 8)}…\n` },
    ));
  test("top", () => golden("top", ["top"]));
  test("names", () =>
    golden(
      "names",
      ["names", "peers"],
      ["names", "groups"],
      ["names", "streams"],
      ["names", "collections"],
      ["names", "rubbish"],
    ));
  test("debug bundle", () =>
    golden("debug-bundle", ["debug", "bundle"], ["debug", "bundle", "--out", "nowhere/bundle"]));
  test("inspect", () => {
    const inspect = ["inspect", "--page", ".", "--no-open", "--port"];
    return golden("inspect", { args: [...inspect, "0"], until: /http.*\n/ }, [
      ...inspect,
      "0.0.0.0:1",
    ]);
  });
});

test("groups configure", () => {
  const configure = ["groups", "configure", "counter"];
  const change = ["--min-voters", "1", "--yes"];
  return golden(
    "groups-configure",
    configure,
    [...configure, ...change],
    [...configure, ...change, ...writing, "--json"],
  );
});

// last, since the leader changes
describe("groups step-down", () => {
  const stepDown = ["groups", "step-down", "counter"];
  const to = (at: number): readonly string[] => ["--to", cluster.nodes[at]?.peer ?? "", "--yes"];

  test("needs a confirmation and a key, and prints the new leader", () =>
    golden(
      "groups-step-down",
      stepDown,
      [...stepDown, "--yes"],
      ["groups", "step-down", "none", "--yes"],
      [...stepDown, ...to(1), ...writing],
    ));
  test("prints JSON", async () => {
    const leader = ["groups", "leader", "counter", ...cluster.join];
    const { peer } = cluster.nodes[1] ?? {};
    await vi.waitFor(async () => expect((await invoke(leader)).out).toBe(`${peer}\n`), 60_000);
    await golden("groups-step-down-json", [...stepDown, ...to(0), ...writing, "--json"]);
  });
});

test("gateway", () => {
  const shop = join(import.meta.dirname, "../../adapters/test/gateway/shop.ts");
  writeFileSync(join(emptyFolder, "shop.mjs"), `export * from "${pathToFileURL(shop)}";`);
  writeFileSync(join(emptyFolder, "no-lists.mjs"), "export const Mails = {};");
  writeFileSync(join(emptyFolder, "tokens.txt"), "0123456789abcdef\nfedcba9876543210\n");
  const token = ["--token-file", "tokens.txt"];
  return golden(
    "gateway",
    { args: ["gateway", "shop.mjs", ...token, "--http", ":0"], until: /openapi\.json/ },
    ["gateway", "shop.mjs"],
    ["gateway", "shop.mjs", "--token", "short"],
    ["gateway", "shop.mjs", ...token, "--http", "8080"],
    ["gateway", "no-lists.mjs", ...token],
    ["gateway", "missing.mjs", ...token],
  );
});

/** Options for another network, with a seed of the cluster. */
function elsewhere(network: string): readonly string[] {
  return ["--network", network, "--seed", cluster.nodes[0]?.address ?? ""];
}
