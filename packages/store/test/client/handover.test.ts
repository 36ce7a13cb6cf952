import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { inCluster, leaderOf } from "../cluster.ts";

const Texts = defineMap("texts", { schema: z.string() });

test.each(["write", "read"] as const)(
  "a %s that a closing leader has kept refusing goes to its successor without a pause",
  { tags: "slow" },
  (kind) =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const texts = await (await cluster.client()).open(Texts);
      await texts.set("a", "before");
      await cluster.sleep(2_000);
      const leader = leaderOf(servers);
      const followers = servers.filter((server) => server !== leader);

      // Busy followers draw the handover out, so that the client's backoff grows.
      for (const follower of followers) cluster.pause(follower);
      const closing = leader.close();
      await cluster.sleep(10);
      const request = kind === "write" ? texts.set("a", "after") : texts.get("a");
      await cluster.sleep(700);
      for (const follower of followers) cluster.resume(follower);

      const clock = cluster.world.clock();
      const resumedMs = clock.monotonic();
      await request;
      expect(clock.monotonic() - resumedMs).toBeLessThan(60);
      await closing;
    }),
);
