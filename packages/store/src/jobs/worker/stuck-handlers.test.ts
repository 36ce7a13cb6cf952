import { silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { StuckHandlers } from "./stuck-handlers.ts";

function setUp() {
  const world = new World({ seed: 1 });
  const init = { clock: world.clock(), log: silentLogger, queue: "mails", leaseMs: 1_000 };
  const stuck = new StuckHandlers({ ...init, changed: () => {} });
  stuck.add({ registrationId: 1, token: 7, id: "a" });
  return { world, stuck };
}

it("after a lease period, a handler is still reported, but a step is not", async () => {
  const { world, stuck } = setUp();
  stuck.addStep({ registrationId: 1, token: 8, id: "b" }, "send", new Promise(() => {}));
  expect([stuck.toReport(1), stuck.longStuck]).toEqual([[7, 8], 0]);
  expect(stuck.toReport(2)).toEqual([]);
  await world.run(1_001);
  expect([stuck.toReport(1), stuck.longStuck]).toEqual([[7], 1]);
});

it("a handler that returns during a request causes another request", () => {
  const { stuck } = setUp();
  const sent = stuck.toReport(1);
  stuck.returned(7);
  stuck.confirm(1, sent);
  expect([...stuck.unreported]).toEqual([1]);
  stuck.confirm(1, stuck.toReport(1));
  expect([...stuck.unreported]).toEqual([]);
});
