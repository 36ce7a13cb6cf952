import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNode, defineTopic, type Node, pattern, rawCodec } from "mosaik";
import { jwtTickets } from "mosaik/tickets";
import { afterAll, beforeAll, expect, test } from "vitest";
import { asAuthority, emptyFolder, invoke } from "./invoke.ts";
import { golden, type Site } from "./transcript.ts";

const isStaff = ({ tags }: { readonly tags: ReadonlySet<string> }) => tags.has("staff");
const Chat = defineTopic("chat");
const Audit = defineTopic("audit", { allow: { publish: isStaff, subscribe: isStaff } });
const Frames = defineTopic("frames", { codec: rawCodec });
const dated = '{"json":"1970-01-01T00:00:00.000Z","meta":{"values":["Date"],"v":1}}';

let node: Node;
let site: Site;

beforeAll(async () => {
  node = await createNode({ network: "topics", listen: ["127.0.0.1:0"] });
  const join = ["--network", "topics", "--seed", node.addresses[0] ?? ""];
  site = { nodes: [{ name: "app", peer: node.peer }], join };
});
afterAll(() => node.close());

const pub = (...args: string[]) => ["topics", "pub", ...args];
const sub = (...args: string[]) => ["topics", "sub", ...args];
const whenSubscribed = (act: () => unknown) => (text: string) =>
  void (text.startsWith("subscribed") && act());

test("a message has arrived when pub ends, and a refused message is an error", async () => {
  const received: unknown[] = [];
  const options = { onMessage: ({ value }: { value: unknown }) => received.push(value) };
  await using _chat = await node.topics.subscribe(Chat, pattern`room.*`, options);
  await using _audit = await node.topics.subscribe(Audit, pattern`>`, options);
  await using _frames = await node.topics.subscribe(Frames, pattern`>`, options);
  await golden(
    site,
    "topics-pub",
    pub("chat", "room.42", dated),
    pub("chat", "lobby", "1", "--json"),
    pub("chat", "room.*", "1"),
    pub("chat", "room.42", "hello"),
    pub("audit", "login", "1"),
    pub("audit", "login", "2", "--tag", "staff"),
    pub("frames", "door", "1"),
    { args: pub("frames", "door", "-", "--codec", "raw"), input: "a\n" },
    ["names", "topics"],
  );
  expect(received).toEqual([new Date(0), 2, Uint8Array.of(97, 10)]);
});

test("sub prints the matching messages, and a refused subscription is an error", async () => {
  await node.topics.publish(Audit, "login", 1);
  await node.topics.publish(Frames, "door", Uint8Array.of(1));
  const onErr = whenSubscribed(async () => {
    await node.topics.publish(Chat, "lobby", 1);
    await node.topics.publish(Chat, "room.42", { text: "hello" });
    await node.topics.publish(Chat, "room.7", new Date(0));
  });
  await golden(
    site,
    "topics-sub",
    { args: sub("chat", "room.*", "--limit", "2"), onErr },
    { args: sub("chat", "-o", "value"), onErr, until: /Date/ },
    sub("chat", ">.room"),
    sub("audit", "--quiet"),
    sub("frames", "--quiet"),
  );
});

test("one command receives what another publishes, even after a publisher with a wrong codec", async () => {
  const subscribed = Promise.withResolvers<void>();
  const printed = invoke(sub("news", "--limit", "1", "-o", "value", ...site.join), {
    onErr: whenSubscribed(subscribed.resolve),
  });
  await subscribed.promise;
  const wrong = await invoke(pub("news", "today", "1", "--codec", "json", ...site.join));
  expect(wrong.err).toContain("add --codec superjson");
  const sent = await invoke(pub("news", "today", dated, ...site.join));
  expect(sent).toMatchObject({ exitCode: 0, out: expect.stringContaining('"nodes":1') });
  expect((await printed).out).toBe(`${dated}\n`);
});

test("a ticket allows only the subjects that it grants", async () => {
  const output = async (...args: string[]) => (await invoke([...args, "-o", "value"])).out.trim();
  await using guarded = await createNode({
    network: "guarded",
    listen: ["127.0.0.1:0"],
    admit: jwtTickets({ issuer: await output("id", "peer", asAuthority[1]), class: "join" }),
  });
  const key = join(emptyFolder, "chat.key");
  await output("keygen", "--out", key);
  const peer = await output("id", "peer", key);
  const file = join(emptyFolder, "chat.ticket");
  const issue = [
    "tickets",
    "issue",
    "-n",
    "guarded",
    "--issuer-key",
    asAuthority[1],
    "--sub",
    peer,
  ];
  const grants = ["publish", "subscribe"].flatMap((role) => [
    "--grant",
    `${role}:topic:chat/room.*`,
  ]);
  writeFileSync(file, await output(...issue, "--class", "join", ...grants));
  const client = [
    "-n",
    "guarded",
    "--seed",
    guarded.addresses[0] ?? "",
    "--key-file",
    key,
    "--ticket-file",
    file,
  ];
  const subjects: string[] = [];
  await guarded.topics.subscribe(Chat, pattern`>`, {
    onMessage: ({ subject }) => subjects.push(subject),
  });
  expect(await invoke(pub("chat", "room.1", "1", ...client))).toMatchObject({ exitCode: 0 });
  expect((await invoke(pub("chat", "staff", "1", ...client))).err).toContain(
    "publish:topic:chat/staff",
  );
  expect(subjects).toEqual(["room.1"]);
  const onErr = whenSubscribed(() => guarded.topics.publish(Chat, "room.1", 7));
  expect((await invoke(sub("chat", "room.*", "--limit", "1", ...client), { onErr })).out).toContain(
    '"value":7',
  );
  expect(await invoke(sub("chat", ...client))).toMatchObject({ exitCode: 6 });
});
