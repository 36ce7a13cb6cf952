import { promisify } from "node:util";
import { expect, test } from "vitest";
import { RateLimitStore } from "../../src/express-rate-limit/index.ts";
import { SessionStore } from "../../src/express-session/index.ts";
import { KeyvStore } from "../../src/keyv/index.ts";
import { startTwoSpaces } from "./cluster.ts";

test("the stores keep their maps in the space of their option, and follow them when they move", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const options = { space: "events" };
  const cache = new KeyvStore(node, options);
  const limits = new RateLimitStore(node, { ...options, name: "rate-limits" });
  limits.init({ windowMs: 600_000 });
  const sessions = new SessionStore(node, options);
  const save = promisify(sessions.set.bind(sessions));
  const load = promisify(sessions.get.bind(sessions));
  const session = { cookie: {}, user: "ann" };
  await cluster.advanceUntil(
    Promise.all([cache.set("nail", "3"), limits.increment("ann"), save("id", session)]),
  );
  const names = ["keyv", "rate-limits", "sessions"];
  expect((await Promise.all(names.map(site.placeOf))).flat()).toEqual(names.map(() => "events"));

  await site.move("default", ...names);
  session.user = "bob";
  await cluster.advanceUntil(save("id", session));
  expect(
    await cluster.advanceUntil(
      Promise.all([cache.get("nail"), limits.increment("ann"), load("id")]),
    ),
  ).toMatchObject(["3", { totalHits: 2 }, { user: "bob" }]);
});
