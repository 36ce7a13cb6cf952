import { expect, it } from "vitest";
import { z } from "zod";
import { defineMessage } from "../src/advanced.ts";
import {
  defineFunction,
  definePresence,
  defineStream,
  defineTopic,
  silentLogger,
} from "../src/index.ts";
import { createTestCluster } from "../src/testing.ts";

const Former = z.object({ name: z.string() });
// Zod copies only the top level of a default, so every output has the same list.
const Current = Former.extend({ mail: z.object({ to: z.array(z.string()) }).default({ to: [] }) });

function addRecipient({ name, mail }: z.infer<typeof Current>): string {
  mail.to.push(name);
  return mail.to.join("+");
}

it("the values that an older release sends share no default", { tags: "slow" }, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [older, newer] = [await cluster.addNode(), await cluster.addNode()];
  const define = <Value extends Input, Input>(schema: z.ZodType<Value, Input>) => ({
    Send: defineFunction("send", { input: schema, output: z.void() }),
    Draft: defineFunction("draft", { input: z.string(), output: schema }),
    Topic: defineTopic("mails", { schema }),
    Stream: defineStream("mails", { schema }),
    Online: definePresence("online", { schema }),
  });
  const [former, current] = [define(Former), define(Current)];
  const seen: Record<string, string> = {};
  const receive = (kind: string, value: z.infer<typeof Current>): void => {
    seen[kind] = addRecipient(value);
  };
  newer.functions.serve(current.Send, (value) => receive("call", value));
  older.functions.serve(former.Draft, (name) => ({ name }));
  await newer.topics.subscribe(current.Topic, "all", {
    onMessage: ({ value }) => receive("message", value),
  });
  const items = newer.streams.consume(current.Stream)[Symbol.asyncIterator]();
  const producer = older.streams.produce(former.Stream);

  for (const name of ["ann", "bob"]) {
    await older.functions.call(former.Send, { name });
    receive("result", await newer.functions.call(current.Draft, name));
    await older.topics.publish(former.Topic, "all", { name });
    await older.presence.track(former.Online, name, name, { name });
    await producer.send({ name });
    await cluster.advance(2_000);
    receive("item", (await items.next()).value);
    for (const { metadata } of await newer.presence.list(current.Online, name))
      receive("entry", metadata);
  }
  expect(seen).toEqual({ call: "bob", result: "bob", message: "bob", item: "bob", entry: "bob" });
});

it("the messages of a protocol share no default", () => {
  const former = defineMessage("mail", { maxBytes: 100, schema: Former });
  const current = defineMessage("mail", { maxBytes: 100, schema: Current });
  for (const name of ["ann", "bob"]) {
    const read = current.decode(former.encode({ name }));
    expect(read.ok && addRecipient(read.value)).toBe(name);
  }
});
