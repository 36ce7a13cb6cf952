import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/index.ts";
import { Scene } from "../rights/scene.ts";

const Texts = defineEventLog("texts", { schema: z.string() });

test("a worker with a ticket quota works off the backlog of one key", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const db = await scene.start({ data: "memory" });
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
