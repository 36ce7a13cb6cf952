import { silentLogger } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { expect, it } from "vitest";
import { Reservations, type ReservationsInit } from "./reservations.ts";

function setUp(asks: ReservationsInit["asks"] = "all") {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const random = world.random("backoff");
  const reservations = new Reservations({ clock, random, log: silentLogger, asks, changed() {} });
  const connect = (relay: string, behaviour: "grants" | "refuses" | "hangs") => {
    const askedAt: number[] = [];
    const candidate = {
      relay,
      behaviour,
      askedAt,
      async reserve() {
        askedAt.push(clock.monotonic());
        await sleep(clock, this.behaviour === "hangs" ? 5_000 : 1);
        if (this.behaviour !== "grants") throw new Error("no reservation");
        return [relay];
      },
    };
    reservations.add(candidate);
    return candidate;
  };
  return { world, reservations, connect };
}

it("a node reserves at two different relays, and replaces a relay that it loses", async () => {
  const { world, reservations, connect } = setUp();
  connect("a", "grants");
  connect("a", "grants");
  const lost = connect("b", "grants");
  const spare = connect("c", "grants");
  await world.run(60_000);
  expect(reservations.addresses).toEqual(["a", "b"]);
  expect(spare.askedAt).toEqual([]);
  reservations.remove(lost);
  await world.run(10);
  expect(reservations.addresses).toEqual(["a", "c"]);
});

it("a peer that has offered to relay is asked every ten seconds, and others are not asked", async () => {
  const { world, reservations, connect } = setUp("known-relays");
  const [relay, other] = [connect("a", "refuses"), connect("b", "grants")];
  reservations.offered("a");
  await world.run(600_000);
  for (let round = 0; round < 20; round++) {
    const before = relay.askedAt.length;
    await world.run(10_001);
    expect(relay.askedAt.length - before).toBeOneOf([1, 2]);
  }
  expect(other.askedAt).toEqual([]);
});

it.each(["connection", "offer"])("a new %s ends the backoff", async (event) => {
  const { world, reservations, connect } = setUp();
  const relay = connect("a", "refuses");
  await world.run(600_000);
  relay.behaviour = "grants";
  if (event === "offer") reservations.offered("a");
  else connect("a", "grants");
  await world.run(10);
  expect(reservations.addresses).toEqual(["a"]);
});

it.each([
  [1, 10],
  [4, 10_010],
])("%i silent peers delay a relay by at most %i ms", async (silent, withinMs) => {
  const { world, reservations, connect } = setUp();
  for (let n = 0; n < silent; n++) connect(`silent ${n}`, "hangs");
  connect("a", "grants");
  await world.run(withinMs);
  expect(reservations.addresses).toEqual(["a"]);
});

it("after the close, nobody is asked and late answers do not count", async () => {
  const { world, reservations, connect } = setUp();
  const waiting = connect("a", "refuses");
  await world.run(10);
  const others = [connect("b", "hangs"), connect("c", "grants"), connect("d", "grants")];
  reservations.close();
  await world.run(600_000);
  expect([waiting, ...others].map(({ askedAt }) => askedAt.length)).toEqual([1, 1, 1, 0]);
  expect(reservations.addresses).toEqual([]);
});
