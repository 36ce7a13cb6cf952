import type { PeerId } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { decisionsMax } from "./config.ts";
import { type DecidedPeer, Decisions } from "./decisions.ts";

const peer = (at: number): DecidedPeer => ({
  peer: at.toString(16).padStart(64, "0") as PeerId, // any 64 digits
  tickets: [],
  version: { epoch: 0, sequence: 0 },
});

it("any number of strangers that are refused displaces no member", async () => {
  const world = new World({ seed: 1 });
  const member = peer(0);
  const decisions = new Decisions(async (asked: DecidedPeer) => asked.peer === member.peer, {
    clock: world.clock(),
    review: () => {},
    log: { error: () => {} },
  });
  decisions.allows(member);
  await world.run(1);
  for (let stranger = 1; stranger <= decisionsMax + 10; stranger++) {
    decisions.allows(peer(stranger));
    if (stranger % 10_000 === 0) await world.run(1);
  }
  expect(decisions.allows(member)).toBe(true);
  decisions.close();
});

it("an answer with a `then` field that is not a function counts at once", () => {
  const clock = new World({ seed: 1 }).clock();
  const answer = JSON.parse(`{ "until": ${clock.now() + 1_000}, "then": "ask again" }`);
  const decisions = new Decisions(() => answer, { clock, review() {}, log: { error() {} } });
  expect(decisions.allows(peer(0))).toBe(true);
  decisions.close();
});
