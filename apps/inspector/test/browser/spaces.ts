// A network that gets a second space. Its argument is the peer id of its authority. It writes a line with its address.
// Then it reads commands, and answers each with a line when it is done.

import { createInterface } from "node:readline";
import { moveData } from "@mosaik/store/internal";
import {
  createLogger,
  createNode,
  defineEventLog,
  defineMap,
  defineQueue,
  type Node,
  type NodeOptions,
} from "mosaik";
import { z } from "zod";

const schema = z.number();
const seeds: string[] = [];

async function start(name: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const node = await createNode({
    network: "spaces",
    listen: ["127.0.0.1:0"],
    seeds: [...seeds],
    tags: [`name=${name}`],
    authorities: process.argv.slice(2),
    log: createLogger(() => {}),
    ...options,
  });
  if (seeds.length === 0) seeds.push(...node.addresses);
  return node;
}

const db = await start("db-1", { dir: "spaces-db-1", founders: 1, space: "default" });
const web = await start("web-1");
const emails = await web.open(defineQueue("emails", { schema }));
await (await web.open(defineMap("prices", { schema }))).set("nail", 3);
await web.lock("deploy");

const events: Node[] = [];
const job = Promise.withResolvers<void>();
let moving: Promise<unknown> | undefined;

const commands: Record<string, () => Promise<unknown>> = {
  async "add a space"() {
    if (events.length > 0) return;
    const space = "events";
    for (const name of ["events-1", "events-2", "events-3"])
      events.push(await start(name, { dir: `spaces-${name}`, founders: 3, space }));
    await Promise.all(events.map(({ dataNode }) => dataNode?.when.ready()));
    await (await web.open(defineQueue("reports", { schema, space }))).add(1);
    await (await web.open(defineMap("visits", { schema, space }))).set("home", 7);
    await (await web.open(defineEventLog("clicks", { schema, space }))).append(1);
    await web.lock("deploy", { space });
    void web.schedule("nightly", "0 3 * * *", () => {}, { space });
  },
  async "begin a move"() {
    const started = Promise.withResolvers<void>();
    emails.work(() => {
      started.resolve();
      return job.promise;
    });
    await emails.add(1);
    await started.promise;
    moving = moveData(
      db.data.client,
      { collections: ["emails"], to: "events" },
      { drainMs: 600_000 },
    );
  },
  async "end the move"() {
    job.resolve();
    await moving;
  },
  async "add an empty data node"() {
    await start("events-4", { dir: "spaces-events-4", founders: 3, space: "events" });
  },
  "drain one": async () => events[0]?.dataNode?.leave(),
  "stop two": () => Promise.all(events.slice(1, 3).map((node) => node.close())),
};

process.stdout.write(`${seeds[0]}\n`);
for await (const line of createInterface(process.stdin)) {
  await commands[line]?.();
  process.stdout.write("done\n");
}
