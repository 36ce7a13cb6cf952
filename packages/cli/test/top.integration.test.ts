import { createGroupKey, createNode, defineStream, type Node } from "mosaik";
import { memoryStorage, noMachine } from "mosaik/advanced";
import { afterAll, beforeAll, expect, test } from "vitest";
import { invoke } from "./invoke.ts";
import { openTerminal } from "./open-terminal.ts";
import { normalised } from "./transcript.ts";

const Reading = defineStream("sensor.reading");
const Hostile = defineStream("evil\u001b[2J\u001b]0;owned\u0007\u202ename");
const nodes: Node[] = [];
const keyOf = (byte: number): Uint8Array => new Uint8Array(32).fill(byte);
let ticking: NodeJS.Timeout;

beforeAll(async () => {
  const init = { network: "screen", listen: ["127.0.0.1:0"] };
  // fixed keys, so that nodes always sort the same
  const first = await createNode({ ...init, tags: ["station"], secretKey: keyOf(0x33) });
  const seeds = first.addresses;
  const second = await createNode({ ...init, tags: ["hub"], secretKey: keyOf(0x22), seeds });
  nodes.push(first, second);
  const out = first.streams.produce(Reading);
  first.streams.produce(Hostile);
  const readings = second.streams.consume(Reading);
  void (async () => {
    for await (const _ of readings);
  })();
  ticking = setInterval(() => out.trySend({ celsius: 20 }), 20);
  const key = createGroupKey();
  const members = await Promise.all(
    nodes.map((node, at) =>
      node.groups.join(noMachine, {
        key,
        founders: 2,
        storage: memoryStorage(),
        participation: at === 0 ? "normal" : "reluctant", // so that the leader is always the same
      }),
    ),
  );
  // The reluctant member leads for a moment if it has founded the group.
  await Promise.all(members.map((member) => member.when.leaderIs(first.peer)));
  await Promise.all(members.map((member) => member.when.online()));
});
afterAll(async () => {
  clearInterval(ticking);
  for (const node of nodes.reverse()) await node.close();
});

function openTop(columns = 110, rows = 24) {
  const seed = nodes[0]?.addresses[0] ?? "";
  const args = ["top", "-n", "screen", "--seed", seed, "--every", "200ms"];
  return openTerminal(args, { columns, rows });
}

test("top shows peers, streams and groups, handles keys, and restores the terminal", async () => {
  const top = openTop();
  await top.shows(/mosaik top screen {2}2 nodes/);
  await top.shows(/● HEALTHY {2}2 nodes, 1 group healthy/);
  const overview = top.lines();
  top.process.write("1");
  await top.shows(/^PEER/);
  expect(top.terminal.buffer.active.type).toBe("alternate");
  await top.shows(/station/);
  await top.shows(/\/[0-9a-f]{4} +hub +\d/); // both were inspected
  const [, names = "", , titles = ""] = top.lines();
  expect(names).toMatch(/0 overview {2} ?1 peers {2} ?2 streams {2} ?3 groups/);
  expect(titles).toMatch(/^PEER\^ +TAGS +LINKS +RELAYED +RTT +SENT\/S +RECEIVED\/S +UP$/);
  expect(top.lines().filter((line) => /^\S+@\S+\/[0-9a-f]{4} /.test(line))).toHaveLength(2);

  const screens = [overview, top.lines()];

  top.process.write("2");
  await top.shows(/^sensor\.reading +1 +1 +[1-9]\d* +0 +\d+$/);
  await top.shows(/^evil.*owned.*name/);
  expect(top.title()).toBe("");
  screens.push(top.lines());

  top.process.write("\t");
  await top.shows(/^GROUP\^ +FAULT TOLERANCE/);
  await top.shows(/ the next loss stops writes +\S+@\S+ /);
  screens.push(top.lines());

  top.process.write("/nothing\r");
  await top.shows(/no groups with 'nothing'/);
  top.process.write("\u001b");
  await top.shows(/ the next loss /);

  top.process.write("q");
  expect(await top.ended).toBe(0);
  const named = (line: string): string =>
    nodes.reduce((all, node, at) => all.replaceAll(node.nameOf(node.peer), `node-${at + 1}`), line);
  const reported = screens.map((lines) =>
    normalised(`${lines.filter(Boolean).map(named).join("\n")}\n`, []),
  );
  await expect(`$ mosaik top\n${reported.join("\n")}\nexit 0\n`).toMatchFileSnapshot(
    "golden/top-screen.txt",
  );
  expect(top.terminal.buffer.active.type).toBe("normal");
});

test("top stops cleanly when interrupted", async () => {
  const top = openTop(60, 12);
  await top.shows(/mosaik top screen/);
  top.process.kill("SIGINT");
  expect(await top.ended).toBe(130);
  expect(top.terminal.buffer.active.type).toBe("normal");
});

test("top fails without a terminal", async () => {
  const { exitCode, err } = await invoke(["top", "-n", "screen", "--seed", "127.0.0.1:1"]);
  expect(exitCode).toBe(2);
  expect(err).toContain("top needs a terminal");
});
