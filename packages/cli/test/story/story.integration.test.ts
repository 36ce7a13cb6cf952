// An ordinary day of a shop in a cloud, seen through a terminal of 80 columns. Each test goes on where the last has ended.

import { isChecking } from "mosaik/internal";
import { type NetworkWatch, watchNetwork } from "mosaik/operations";
import { afterAll, beforeAll, expect, inject, onTestFailed, onTestFinished, test } from "vitest";
import { openTerminal } from "../open-terminal.ts";
import {
  type Attempt,
  argumentsInTree,
  otherArguments,
  type Thing,
  usesByKind,
} from "./arguments.ts";
import { faultsOfEvents, faultsOfLines, type ReportedEvent } from "./events.ts";
import { faultsOfScreen, screenOf, showsWhole } from "./screen.ts";
import {
  dataNodeNames,
  groupNames,
  Mails,
  names,
  openShop,
  stem,
  stepNames,
  streamNames,
} from "./shop.ts";
import { type Actor, findAll, Stage } from "./stage.ts";
import { commands, liveTables, outageTables, type Table, tables, withoutTables } from "./tables.ts";

const stage = new Stage();
const patience = { timeout: 60_000, interval: 100 };
/** The words of all tables that were printed. */
const printed = new Set<string>();
const events: ReportedEvent[] = [];
const following = new AbortController();

let db1: Awaited<ReturnType<Stage["start"]>>;
let db3: Actor;
let web: typeof db1;
let unnamed: Actor;
let live: NetworkWatch;
let followed: Promise<unknown>;

beforeAll(async () => {
  db1 = await stage.start(dataNodeNames[0], "db");
  [, db3, web, unnamed] = await Promise.all([
    stage.start(dataNodeNames[1], "db"),
    stage.spawn(dataNodeNames[2], "db"),
    stage.start(names.oldWeb, "web"),
    stage.spawn(undefined, "web"),
  ]);
  await openShop(db1.node);
  live = watchNetwork(db1.node);
  const onOut = (line: string) => events.push(JSON.parse(line));
  followed = stage.type("events --old --json", { signal: following.signal, onOut });
});

afterAll(async () => {
  following.abort();
  await followed;
  live?.[Symbol.dispose]();
  await stage[Symbol.asyncDispose]();
});

/** Prints tables, and returns what is wrong with them. */
function faultsOfTables(some: readonly Table[]): Promise<string[]> {
  return findAll(some, async ([line, ...shown]) => {
    const screen = screenOf(await stage.type(line));
    for (const word of screen.split(/\s+/)) printed.add(word);
    const absent = shown
      .filter((text) => !showsWhole(screen, text))
      .map((text) => `lacks ${text} in:\n${screen}`);
    const errors = screen.match(/^error\[.*/gm) ?? [];
    return [...errors, ...absent, ...faultsOfScreen(screen)].map((fault) => `${line}: ${fault}`);
  });
}

/** The titles of the problems that `mosaik status` reports, without the notice of the shop's failed jobs. */
async function diagnoses(): Promise<string[]> {
  const { out, exitCode } = await stage.type("status --json");
  const problems: { title: string; severity: string; subject: { id: string } }[] =
    JSON.parse(out).problems;
  const titles = problems
    .filter(({ severity, subject }) => severity !== "notice" || subject.id !== names.queue)
    .map(({ title }) => title);
  expect.soft(exitCode).toBe(titles.length === 0 ? 0 : 7);
  if (titles.length > 0) onTestFailed(() => console.error(out)); // which has the evidence
  return titles;
}

/** Waits until the first data node knows exactly the programs that run. */
async function whenAllAreKnown(): Promise<void> {
  const known = () =>
    stage.actors.filter(
      ({ peer }) => peer === db1.peer || db1.node.discovery.catalog.value.peers.has(peer as never),
    );
  const ids = (actors: readonly Actor[]) => new Set(actors.map(({ peer }) => peer));
  await expect.poll(() => ids(known()), patience).toEqual(ids(stage.running));
}

test("the story leaves out no command and no argument", () => {
  expect(stem).toHaveLength(59);
  const told = [
    ...tables.map(([line]) => `${line} `),
    ...[...liveTables, ...withoutTables].map((one) => `${one} `),
  ];
  expect(
    [...commands.keys()].filter((words) => !told.some((line) => line.startsWith(`${words} `))),
  ).toEqual([]);
  const tried = new Set([...Object.values(usesByKind).flatMap(Object.keys), ...otherArguments]);
  expect(argumentsInTree().sort()).toEqual([...tried].sort());
});

test("a program without a name is restarted twice, and nothing is missing", async () => {
  for (let restarts = 0; restarts < 2; restarts++) {
    await whenAllAreKnown();
    await stage.stop(unnamed, "SIGINT");
    unnamed = await stage.spawn(undefined, "web");
  }
  await whenAllAreKnown();
  expect(await diagnoses()).toEqual([]);
});

test("a data node crashes, and the tools say that and nothing else", async () => {
  await stage.stop(db3);
  const allClears = new Set<string>();
  const look = (): string[] => {
    const health = live.assess();
    const isGreen = health.state === "healthy" && !isChecking(health);
    if (health.missing.length > 0 && (isGreen || health.summary.includes("no problems")))
      allClears.add(health.summary);
    return health.problems.map(({ title }) => title);
  };
  await expect.poll(look, patience).toContain(`${db3.name} disappeared`);
  expect.soft([...allClears]).toEqual([]);

  const [titles, { out }] = await Promise.all([diagnoses(), stage.type("doctor --json")]);
  expect.soft(titles).toEqual([`${db3.name} disappeared`]);
  const findings: { level: string; remedy?: string }[] = JSON.parse(out).findings;
  expect
    .soft(findings.filter(({ level }) => level === "fail"))
    .toMatchObject([{ remedy: expect.stringContaining("closeOnSignals") }]);
  const remedies = findings.flatMap(({ remedy }) => remedy ?? []);
  const verdicts: Table[] = [
    ["doctor", ...remedies],
    ["status", ...titles],
    [`peers why ${db1.name} ${db3.name}`, "disappeared"],
  ];
  expect(await faultsOfTables([...verdicts, ...outageTables])).toEqual([]);
});

test("it starts again with its folder and its port, and all is well", async () => {
  db3 = await stage.spawn(db3.name, "db");
  await whenAllAreKnown();
  expect(await diagnoses()).toEqual([]);
});

test("a web server is replaced while it still has items to deliver, and all is well", async () => {
  const gate = Promise.withResolvers<void>();
  onTestFinished(() => gate.resolve());
  db1.node.streams.work(Mails, "mailers", () => gate.promise);
  const mails = web.node.streams.produce(Mails, { requiredGroups: ["mailers"] });
  await mails.when.subscribed();
  await mails.send(1, { until: "queued" });
  const old = web;
  web = await stage.start(names.newWeb, "web");
  web.node.streams.produce(Mails, { requiredGroups: ["mailers"] });
  const closed = stage.stop(old);
  const { out } = await stage.type(`metrics ${old.name}`);
  expect.soft(out).toContain("mosaik_");
  expect.soft(await diagnoses()).toEqual([]);
  gate.resolve();
  await closed;
  await whenAllAreKnown();
  expect(await diagnoses()).toEqual([]);
});

test("every table fits, and shows its names whole", async () => {
  await stage.type(`context add ${db1.name} --network story --seed ${db1.address}`);
  expect((await stage.type("peers ls")).out).toContain("\u001b[1m");
  const helps = [...commands.keys()].map((words): Table => [`${words} --help`]);
  expect(await faultsOfTables([...tables, ...helps])).toEqual([]);
});

test("top shortens names so that they stay different", async () => {
  const top = openTerminal(["top"], { columns: 80, rows: 40, env: stage.env, patienceMs: 30_000 });
  onTestFinished(() => top.process.kill());
  const tabs = { 1: [...dataNodeNames, names.newWeb], 2: streamNames, 3: groupNames };
  await top.shows(/healthy/);
  for (const [key, shown] of Object.entries(tabs)) {
    top.process.write(key);
    for (const name of shown) await top.shows(new RegExp(`^\\s*\\S*${name.slice(-4)} `));
  }
});

test("every argument takes the names and ids that tables print", async () => {
  // A wide terminal also shows the columns that a narrow one leaves out.
  const things: Thing[] = stepNames.map((name) => ({ kind: "step", name, id: "" }));
  for (const area of ["peers", "streams", "groups"]) {
    for (const word of screenOf(await stage.type(`${area} ls`, { columns: 400 })).split(/\s+/))
      printed.add(word);
  }
  const listed = async (
    area: string,
  ): Promise<Record<"name" | "peer" | "stream" | "group", string>[]> =>
    JSON.parse((await stage.type(`${area} ls --json`)).out)[area];
  for (const { name, peer } of await listed("peers")) {
    const actor = stage.running.find((one) => one.peer === peer);
    if (actor)
      things.push({
        kind: actor.isDataNode ? "data node" : "node",
        name: actor.name ?? name,
        id: peer,
      });
  }
  for (const { name, stream: id } of await listed("streams"))
    if (name !== names.mails) things.push({ kind: "stream", name, id });
  for (const { name, group: id } of await listed("groups"))
    if (name.startsWith(stem)) things.push({ kind: "group", name, id });
  expect(things).toHaveLength(11);

  // These are interchangeable within their kind. The last is tried, since a careless search would find the first.
  const spared = ["data node", "stream", "group"].flatMap((kind) =>
    things.filter((thing) => thing.kind === kind).slice(0, -inject("seedsMax")),
  );
  let count = 0;
  const attempts = things.flatMap((thing): Attempt[] => {
    const isId = (word: string) =>
      /^[0-9a-f]+…$/.test(word) && thing.id.startsWith(word.slice(0, -1));
    const texts = [...printed].filter((word) => word === thing.name || isId(word));
    expect.soft(texts, thing.name).toHaveLength(thing.kind === "step" ? 1 : 2);
    if (spared.includes(thing)) return [];
    return texts.map((text) => ({ ...thing, text, number: count++ }));
  });
  const faults = await findAll(attempts, async (attempt) => {
    await stage.running.find(({ peer }) => peer === attempt.id)?.lock(`lock-${attempt.number}`);
    const refused: string[] = [];
    for (const use of Object.values(usesByKind[attempt.kind])) {
      const [line, proof] = use(attempt);
      const screen = screenOf(await stage.type(line, { isInteractive: true, input: "n\n" }));
      if (!showsWhole(screen, proof))
        refused.push(`${line}: lacks ${proof}: ${screen.slice(0, 300)}`);
    }
    return refused;
  });
  expect(faults).toEqual([]);
});

test("the events tell what has happened, and nothing else", async () => {
  expect(events.length).toBeGreaterThan(50);
  expect.soft(faultsOfEvents(events, stage.actors)).toEqual([]);
  expect.soft(faultsOfLines(events, stage.actors)).toEqual([]);
  const lines = await stage.type("events --old --kind peer.departed", { until: /reason=left/ });
  expect(faultsOfScreen(screenOf(lines))).toEqual([]);
});
