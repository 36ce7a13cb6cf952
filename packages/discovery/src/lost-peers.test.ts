import { MosaikError, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import type { ServiceContext } from "@mosaik/transport";
import { expect, it } from "vitest";
import type { CatalogChange } from "./discovery.ts";
import { LostPeers } from "./lost-peers.ts";

const [minuteMs, dayMs] = [60_000, 86_400_000];

/** Each peer has its name as its address, and never answers. */
function setUp(error: Error = new MosaikError("UNAVAILABLE", "no answer")) {
  const world = new World({ seed: 1 });
  const dialled: string[] = [];
  const context: Partial<ServiceContext> = {
    clock: world.clock(),
    log: silentLogger,
    connect: async (address) => {
      dialled.push(address);
      throw error;
    },
  };
  const listener = { isKnown: () => false, hasLeft: () => false, reached: () => {} };
  const lost = new LostPeers(context as ServiceContext, listener); // it uses no other part
  const apply = (peer: string, change: object): void => {
    const event: object = { ...change, entry: { peer, addresses: [peer], tags: new Set() } };
    lost.apply(event as CatalogChange); // it reads no other field
  };
  return {
    lost,
    async visit(names: readonly string[], ms: number, reason = "unreachable") {
      for (const name of names) apply(name, { kind: "discovered" });
      await world.run(ms);
      for (const name of names) apply(name, { kind: "departed", reason });
    },
    async dialsInSixMinutes() {
      for (let second = 0; second < 360; second++) {
        await world.run(1_000);
        lost.review();
      }
      return dialled;
    },
  };
}

const many = (name: string, length: number) => Array.from({ length }, (_, at) => `${name}${at}`);

it("dials a peer after a week of visitors, although many older machines have crashed before", async () => {
  const { visit, dialsInSixMinutes } = setUp();
  await visit(many("retired", 100), 100 * dayMs);
  await visit(["useful"], dayMs);
  for (const name of many("visitor", 7 * 24 * 12)) await visit([name], 5 * minuteMs);
  await visit(many("burst", 100), minuteMs);
  const dials = await dialsInSixMinutes();
  expect(dials).toContain("useful");
  expect([dials.length, new Set(dials).size]).toEqual([36, 32]);
});

it("keeps the peer that it knew longest, even if its link has flapped", async () => {
  const { visit, dialsInSixMinutes } = setUp();
  await visit(["useful"], 2 * dayMs);
  await visit(["useful"], 1_000);
  for (const name of many("worker", 100)) await visit([name], dayMs);
  expect(await dialsInSixMinutes()).toContain("useful");
});

it("dials a lost peer once a minute, and never a peer that has left", async () => {
  const { visit, dialsInSixMinutes } = setUp();
  await visit(["left"], dayMs, "left");
  await visit(["lost"], dayMs);
  expect(await dialsInSixMinutes()).toEqual(new Array(5).fill("lost"));
});

it("forgets an address that now belongs to another network", async () => {
  const refusal = new MosaikError("WRONG_NETWORK", "refused", { detail: "different-network" });
  const { visit, dialsInSixMinutes } = setUp(refusal);
  await visit(["lost"], dayMs);
  expect(await dialsInSixMinutes()).toEqual(["lost"]);
});

it("keeps both the live and the lost peers of a full address book, and no more", () => {
  const { lost } = setUp();
  const book = [...many("live", 16), ...many("lost", 32)].map((name) => [name]);
  lost.remember([...book, ["excess"]]);
  expect(lost.addresses).toEqual(book);
});
