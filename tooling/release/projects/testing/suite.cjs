// The tests that every runner has to pass. Each runner brings its own `test`, its fake timers and its way to load mosaik.
const assert = require("node:assert/strict");
const { readFile } = require("node:fs/promises");

module.exports = function suite({ test, fakeTimers, mosaik, testing, z }) {
  const Reports = mosaik.defineQueue("reports", {
    schema: z.string(),
    retry: { attempts: 6 },
    timeoutMs: 1_000,
  });
  const Sessions = mosaik.defineMap("sessions", { schema: z.date() });

  const withNode = (run) => async () => {
    const node = await testing.createTestNode();
    try {
      await run(node);
    } finally {
      await node.close();
    }
  };

  const retriesAndSchedule = withNode(async (node) => {
    const reports = await node.open(Reports);
    const done = [];
    reports.work(async (name, { attempt }) => {
      if (attempt <= 5) throw new Error("not yet");
      done.push(name);
    });
    await reports.schedule("daily", "0 3 * * *", "sales");
    await node.advance(86_400_000);
    assert.deepEqual(done, ["sales"]);
  });

  test("a daily job is retried five times", retriesAndSchedule);

  test(
    "an entry expires",
    withNode(async (node) => {
      const sessions = await node.open(Sessions);
      await sessions.set("ann", new Date(5), { ttlMs: 60_000 });
      assert.equal((await sessions.get("ann")).getTime(), 5);
      await node.advance(60_000);
      assert.equal(await sessions.get("ann"), undefined);
    }),
  );

  test(
    "a handler reads a file and imports a module",
    withNode(async (node) => {
      const reports = await node.open(Reports);
      reports.work(async (_, { attempt }) => {
        await readFile(__filename);
        return `${(await import("./late.mjs")).answer} in attempt ${attempt}`;
      });
      assert.equal(await reports.waitFor(await reports.add("sales")), "42 in attempt 1");
    }),
  );

  test("a write survives the crash of the leader", async () => {
    const cluster = await testing.createTestCluster({ seed: 3 });
    const sessions = await (await cluster.addNode()).open(Sessions);
    await sessions.set("ann", new Date(5));
    cluster.crash(await cluster.leader());
    assert.equal((await sessions.get("ann")).getTime(), 5);
    await cluster.close();
  });

  test(
    "a call that is rejected can be asserted",
    withNode(async (node) => {
      const sessions = await node.open(Sessions);
      await assert.rejects(sessions.set("ann", "no date"), { code: "INVALID_VALUE" });
    }),
  );

  test("the fake timers of the runner do not stop a node", async () => {
    const restore = fakeTimers();
    try {
      await retriesAndSchedule();
    } finally {
      restore();
    }
  });
};
