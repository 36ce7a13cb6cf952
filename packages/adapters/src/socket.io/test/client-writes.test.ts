import type { Server } from "socket.io";
import { expect, test, vi } from "vitest";
import { unbatchedBroadcastsMax } from "../config.ts";
import { eventsOf, startSite } from "./site.ts";

function makeBusy(io: Server): void {
  for (let count = 0; count < unbatchedBroadcastsMax; count++) io.to("nobody").emit("filler");
}

test("a busy server writes the events of a turn to a client at once, and in order", async () => {
  const { a, b } = await startSite();
  const [ann, bob, cyd] = [await a.connect(), await b.connect(), await a.connect("/", "polling")];
  const writev = vi.spyOn(ann.remote.request.socket, "_writev");
  const numbers = Array.from({ length: 100 }, (_, number) => number);
  makeBusy(a.io);
  for (const number of numbers) a.io.emit("number", number);
  const events = numbers.map((number) => ["number", number]);
  expect(await eventsOf(a.io, ann, bob, cyd)).toEqual([events, events, events]);
  expect(writev).toHaveBeenCalledTimes(1);
});

test("a server that was busy in an earlier turn writes an event within the call", async () => {
  const { a } = await startSite();
  const ann = await a.connect();
  makeBusy(a.io);
  await eventsOf(a.io, ann);
  const writev = vi.spyOn(ann.remote.request.socket, "_writev");
  a.io.emit("now");
  expect(writev).toHaveBeenCalledTimes(1);
});

test("a busy server writes what waits before it closes", async () => {
  const { a } = await startSite();
  const ann = await a.connect();
  const disconnected = ann.next("disconnect");
  makeBusy(a.io);
  a.io.emit("goodbye");
  await Promise.all([a.io.close(), disconnected]);
  expect(ann.events).toEqual([["goodbye"]]);
});
