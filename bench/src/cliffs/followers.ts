// A web server follows one event log for each of its visitors.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { subscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineEventLog, defineMap } from "mosaik";
import { z } from "zod";
import type { Figures } from "../run-cases.ts";
import { sum } from "../statistics.ts";
import { range } from "./loads.ts";

const visitors = 1_000;
const events = 20;
const textOf = (event: number): string => String(event).padEnd(500, ".");

/** The bytes between two nodes for an event that 1,000 readers wait for, and for a change with as many watches. */
export async function followers(): Promise<Figures> {
  const sockets: Socket[] = [];
  // Node.js documents the messages of this channel, but has no type for them.
  subscribe("net.server.socket", (message) => sockets.push((message as { socket: Socket }).socket));
  const traffic = () => sum(sockets.map((socket) => socket.bytesRead + socket.bytesWritten));
  const local = { network: `cliffs-${randomUUID()}`, listen: ["127.0.0.1:0"], mdns: false };
  const dataNode = await createNode({ ...local, data: "memory" });
  const server = await createNode({ ...local, seeds: [dataNode.invite()] });
  const log = await server.open(defineEventLog("news", { schema: z.string() }));
  const map = await server.open(defineMap("headlines", { schema: z.string() }));

  async function measure(
    follow: () => AsyncIterable<unknown>,
    write: (text: string) => Promise<unknown>,
  ): Promise<number> {
    let received = 0;
    const visit = async (): Promise<void> => {
      for await (const _ of follow()) received++;
    };
    for (const _ of range(visitors)) void visit(); // A reader that fails ends the process.
    await sleep(2_000); // Their first requests must not count.
    const beforeBytes = traffic();
    for (let event = 1; event <= events; event++) {
      await write(textOf(event));
      while (received < event * visitors) await sleep(5);
    }
    assert.equal(received, events * visitors);
    return (traffic() - beforeBytes) / events;
  }

  const changeBytes = await measure(
    () => map.watch(),
    (text) => map.set("top", text),
  );
  const eventBytes = await measure(
    () => log.read(),
    (text) => log.append(text),
  );
  return { eventBytes, changeBytes };
}
