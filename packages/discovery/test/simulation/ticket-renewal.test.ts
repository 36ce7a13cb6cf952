import { clampedDate, randomInteger } from "@mosaik/primitives/internal";
import type { TicketRule } from "@mosaik/transport";
import { decodeJwt, UnsecuredJWT } from "jose";
import { expect, inject, test } from "vitest";
import { Cluster } from "../cluster.ts";

const endOf = (ticket: string): number => (decodeJwt(ticket).exp ?? 0) * 1_000;
const admit: TicketRule = ({ tickets }) => ({
  until: clampedDate(Math.max(0, ...tickets.map(endOf))),
});

/** A node that follows `file`, whose first ticket lasts 100 seconds, and a hub that checks it. */
async function setUp(seed: number, claims = {}) {
  const cluster = new Cluster({ seed });
  const hub = await cluster.start("hub", { node: { admit } });
  const issue = (seconds: number, more = {}): string => {
    const iat = Math.floor(hub.clock.now() / 1_000);
    return new UnsecuredJWT({ iat, exp: iat + seconds, ...claims, ...more }).encode();
  };
  const file: { content: readonly string[] | Error } = { content: [issue(100)] };
  const tickets = async () =>
    file.content instanceof Error ? Promise.reject(file.content) : file.content;
  const node = await cluster.start("node", { node: { tickets } });
  const problems = (): string[] =>
    node.network.status.value.problems
      .map(({ name }) => name)
      .filter((name) => name.startsWith("ticket."))
      .sort();
  const shown = () => node.discovery.catalog.value.me.tickets;
  return { cluster, world: cluster.world, hub, node, issue, file, problems, shown };
}

test("a node reports its ticket before and after the end, and returns after a late renewal", async () => {
  const { cluster, world, hub, issue, file, problems } = await setUp(1);
  await world.run(88_000);
  expect(problems()).toEqual([]);
  await world.run(4_000);
  expect(problems()).toEqual(["ticket.expiring"]);
  await world.run(40_000);
  expect([problems(), hub.network.connections.value.size]).toEqual([["ticket.expired"], 0]);
  file.content = [issue(100)];
  await cluster.converge({ withinMs: 4_000 });
  await world.run(1_000);
  expect(problems()).toEqual([]);
  await cluster.close();
});

test("only a ticket that can take the place of another counts as its renewal", async () => {
  const { cluster, world, node, issue, problems } = await setUp(2, { grants: ["a"] });
  for (const other of [{ class: "x" }, { iss: "x" }, { sub: "x" }, { grants: [] }, { nbf: 1e11 }])
    node.discovery.addTicket(issue(1_000, other));
  await world.run(102_000);
  expect(problems()).toEqual(["ticket.expired"]);
  node.discovery.addTicket(issue(1_000, { grants: ["a", "b"] }));
  await world.run(2_000);
  expect(problems()).toEqual([]);
  await cluster.close();
});

test("a full list is replaced at once, keeps added tickets, and ignores a passing state", async () => {
  const { cluster, world, node, issue, file, shown } = await setUp(3);
  const added = issue(500);
  node.discovery.addTicket(added);
  for (const seconds of [200, 300]) {
    const before = shown();
    const next = Array.from({ length: 7 }, (_, at) => issue(seconds + at));
    file.content = next.slice(0, 3);
    await world.run(1_000);
    expect(shown()).toEqual(before);
    file.content = next;
    await world.run(3_000);
    expect(shown()).toEqual([added, ...next]);
  }
  await cluster.close();
});

test("no error message, part of a JWT or other node's ticket replaces a JWT", async () => {
  const { cluster, world, issue, file, problems, shown } = await setUp(4);
  const before = shown();
  const cutInSignature = `${btoa('{"alg":"EdDSA"}')}.${issue(200).split(".")[1]}.abc`;
  const foreign = issue(200, { sub: "another node" });
  for (const garbage of [
    "Unauthorized",
    "a.b.c",
    issue(200).slice(0, 30),
    cutInSignature,
    foreign,
  ]) {
    file.content = [garbage];
    await world.run(4_000);
    expect([shown(), problems()]).toEqual([before, ["ticket.unreadable"]]);
  }
  await cluster.close();
});

test("a node that only dials makes room for a ticket by the time of its seeds", async () => {
  const { cluster, world, issue } = await setUp(5);
  const valid = Array.from({ length: 7 }, (_, at) => issue(100 + at));
  const node = { tickets: [issue(-1), ...valid] };
  const { discovery } = await cluster.start("page", { isHidden: true, skewMs: 86_400_000, node });
  await world.run(2_000);
  const added = issue(500);
  discovery.addTicket(added);
  expect(discovery.catalog.value.me.tickets).toEqual([...valid, added]);
  await cluster.close();
});

test.each(Array.from({ length: Math.min(3, inject("seedsMax")) }, (_, index) => index + 1))(
  "whatever happens to its file, a node shows the last good tickets, and is admitted or says why not (seed %d)",
  { tags: "slow" },
  async (seed) => {
    const { cluster, world, hub, node, issue, file, problems, shown } = await setUp(seed);
    const random = world.random("nemesis");
    let [good = ""] = shown();
    for (let round = 0; round < 30; round++) {
      const faults = [new Error("no such file"), [], ["not a ticket"], new Array(9).fill(good)];
      const fault = faults[randomInteger(random, 0, 6)];
      if (fault === undefined) good = issue(randomInteger(random, 10, 40));
      file.content = fault ?? [good];
      await world.run(randomInteger(random, 8_000, 20_000));
      expect(shown()).toEqual([good]);
      expect(problems().includes("ticket.unreadable")).toBe(fault !== undefined);
      const leftMs = endOf(good) - hub.clock.now();
      if (leftMs <= 0 && leftMs > -1_100) continue; // both nodes have a second to notice
      expect(hub.network.connections.value.has(node.peer)).toBe(leftMs > 0);
      expect(problems().includes("ticket.expired")).toBe(leftMs <= 0);
    }
    await cluster.close();
  },
);
