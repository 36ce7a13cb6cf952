/** @module-tag slow */

import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, PermanentError } from "../../src/index.ts";
import { Scene } from "../rights/scene.ts";

const Texts = defineEventLog("texts", { schema: z.string() });

test("a worker with a ticket quota works off the backlog of one key", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1 });
    const tenant = await scene.visit([
      { class: "join", grants: ["*"], limits: { quotaBytes: 100_000 } },
    ]);
    const log = await db.open(Texts);
    await log.appendMany(
      Array.from({ length: 300 }, () => ({ value: "x".repeat(2_000), key: "k" })),
    );
    let done = 0;
    (await tenant.open(Texts)).work(
      "g",
      () => {
        done++;
      },
      { concurrency: 2 },
    );
    await scene.world.sleep(30_000);
    expect(done).toBe(300);
  });
});

test("a worker whose dead letters have used up its ticket quota does not hold up the other workers", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory", founders: 1 });
    const tenant = await scene.visit([
      { class: "join", grants: ["*"], limits: { quotaBytes: 100_000 } },
    ]);
    const log = await db.open(Texts);
    await log.appendMany(Array.from({ length: 300 }, () => ({ value: "x".repeat(20_000) })));
    (await tenant.open(Texts)).work("g", () => {
      throw new PermanentError("refused");
    });
    await scene.world.sleep(30_000);
    const stopped = await log.consumerGroup("g").status();
    expect(stopped?.lag).toBeGreaterThan(0);

    log.work("g", () => {});
    await scene.world.sleep(30_000);
    expect(await log.consumerGroup("g").status()).toMatchObject({
      lag: 0,
      deadLetters: stopped?.deadLetters,
    });
  });
});
