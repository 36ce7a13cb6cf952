import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineMap, defineQueue } from "../../src/index.ts";
import { Scene, type SceneNode } from "../rights/scene.ts";

const Emails = defineQueue("emails", { schema: z.string() });
const refusal = { code: "QUOTA_EXCEEDED", detail: "ticket" };

function withTenant(run: (tenant: SceneNode, db: SceneNode, scene: Scene) => Promise<void>) {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1 });
    const limits = { quotaBytes: 20_000 };
    await run(await scene.visit([{ class: "join", grants: ["*"], limits }]), db, scene);
  });
}

async function repeat(times: number, write: (at: number) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < times; at++) await write(at);
}

test.each([{}, { delayMs: 1 }, { key: "ann" }])(
  "jobs with %o count against the ticket until they are removed",
  (options) =>
    withTenant(async (tenant, db, scene) => {
      const [own, theirs] = [await tenant.open(Emails), await db.open(Emails)];
      const add = (at: number) => own.add("x".repeat(4_000), { ...options, id: `${at}` });
      const filling = repeat(6, (at) => add(at).then(() => scene.world.sleep(100)));
      await expect(filling).rejects.toMatchObject(refusal);
      await theirs.add("x".repeat(40_000));
      await (await tenant.lock("clean-up")).release();
      for (const id of ["0", "1"]) await theirs.remove(id);
      await add(9);
    }),
);

test(
  "events count against the ticket of their appender until the retention removes them",
  { tags: "slow" },
  () =>
    withTenant(async (tenant, db, scene) => {
      const Orders = defineEventLog("orders", { schema: z.string(), retain: { forMs: 60_000 } });
      const [own, theirs] = [await tenant.open(Orders), await db.open(Orders)];
      theirs.work("billing", () => {});
      const append = () => own.append("x".repeat(3_800));
      await expect(repeat(6, append)).rejects.toMatchObject(refusal);
      await theirs.append("x".repeat(40_000));
      await scene.world.sleep(62_000);
      await repeat(3, append);
    }),
);

test("empty collections count against the ticket until they are dropped", { tags: "slow" }, () =>
  withTenant(async (tenant, db) => {
    const open = (at: number) => tenant.open(defineMap(`cart.${at}`, { schema: z.number() }));
    await expect(repeat(300, open)).rejects.toMatchObject(refusal);
    for (const name of ["cart.0", "cart.1"]) await db.data.drop(name);
    await open(300);
  }),
);

test(
  "a client cannot grow a value without end by trading the room of a TTL for it",
  { tags: "slow" },
  () =>
    withTenant(async (tenant) => {
      const map = await tenant.open(defineMap("notes", { schema: z.string() }));
      const key = "k".repeat(900);
      const growing = repeat(300, async (at) => {
        await map.set(key, "x".repeat(1_200 * at));
        await map.expire(key, 60_000);
      });
      await expect(growing).rejects.toMatchObject(refusal);
    }),
);

test("the jobs of a schedule count against its author", () =>
  withTenant(async (tenant, _db, scene) => {
    const queue = await tenant.open(Emails);
    await queue.schedule("news", { everyMs: 1_000 }, "x".repeat(60_000), { overlap: "allow" });
    await scene.world.sleep(8_000);
    // The quota and its reserve hold the schedule and three jobs.
    expect((await queue.status()).counts.waiting).toBe(3);
  }));

test("a worker whose results have used up its quota leaves the jobs to others until it has room", () =>
  withTenant(async (tenant, db, scene) => {
    const queue = await db.open(Emails);
    const ran: string[] = [];
    (await tenant.open(Emails)).work((id) => {
      ran.push(id);
      return "x".repeat(100_000);
    });
    const add = (id: number) =>
      queue.add(`${id}`, { id: `${id}` }).then(() => scene.world.sleep(300));
    await repeat(5, add);
    const other = queue.work(() => "done");
    expect(await queue.waitFor("4")).toBe("done");
    await other.close();
    await add(5);
    expect(ran).toEqual(["0", "1", "2"]);
    await queue.remove("0");
    expect(await queue.waitFor("5")).toHaveLength(100_000);
  }));

test("the history of a queue does not use up the quota of its producer", { tags: "slow" }, () =>
  withTenant(async (tenant, db, scene) => {
    const [own, theirs] = [await tenant.open(Emails), await db.open(Emails)];
    await repeat(55, async () => {
      await theirs.remove((await own.add("")).id);
      await scene.world.sleep(60_000);
    });
  }),
);

test("the lines of a worker leave room for its results", { tags: "slow" }, () =>
  withTenant(async (tenant, db, scene) => {
    const queue = await db.open(Emails);
    (await tenant.open(Emails)).work((_, run) => {
      for (let line = 0; line < 60; line++) run.log("x".repeat(1_000));
      return "done";
    });
    await repeat(8, () => queue.add(""));
    await scene.world.sleep(5_000);
    expect(await queue.counts()).toMatchObject({ completed: 8 });
  }),
);

test.each(["plain", "transactional"])(
  "a job whose %s steps exceed the quota of its worker continues on another worker",
  { tags: "slow" },
  (kind) =>
    withTenant(async (tenant, db, scene) => {
      const ran: string[] = [];
      const work = async (node: SceneNode, name: string) =>
        (await node.open(Emails)).work(
          (_, run) =>
            repeat(5, (at) =>
              run.step(`${at}`, (step) => {
                ran.push(name + at);
                const output = "x".repeat(100_000);
                return kind === "plain" ? output : step.transaction(() => output);
              }),
            ),
          { steps: ["*"] },
        );
      await work(tenant, "tenant ");
      const queue = await db.open(Emails);
      const job = await queue.add("");
      await scene.world.sleep(5_000);
      expect(await queue.get(job.id)).toMatchObject({ state: "waiting", losses: 1 });
      await work(db, "db ");
      await queue.waitFor(job);
      expect(ran).toEqual(["tenant 0", "tenant 1", "tenant 2", "tenant 3", "db 3", "db 4"]);
    }),
);
