import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import { openByName, readEntries } from "@mosaik/store/internal";
import {
  createNode,
  defineCell,
  defineList,
  defineMap,
  definePriorityQueue,
  defineSet,
  type Node,
} from "mosaik";
import type { Page } from "playwright";
import * as v from "valibot";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { home, isPictured, picture, type Server, startServer, useRig } from "./rig.ts";
import { act } from "./shop-rig.ts";

const rig = useRig();
let program: Node;
let operator: Server;

beforeAll(async () => {
  const authorityKey = systemRandom.bytes(32);
  writeFileSync(join(home, "editor.key"), encodeHex(authorityKey));
  const authorities = [ed25519.identity(authorityKey).peer];
  const options = { network: "editor", authorities, listen: ["127.0.0.1:0"], mdns: false };
  const data = await createNode({ ...options, data: "memory", founders: 1 });
  program = await createNode({ ...options, seeds: data.addresses });
  const joining = ["--network", "editor", "--seed", data.addresses[0] ?? ""];
  operator = await startServer([...joining, "--authority-key", "editor.key"]);
  return async () => {
    operator.child.kill("SIGKILL");
    await program.close();
    await data.close();
  };
});

async function open(query: string): Promise<Page> {
  const { page, faults } = await rig.open(`${operator.url}?s=data&${query}`);
  page.setDefaultTimeout(30_000);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });

async function save(page: Page): Promise<string> {
  const question = await act(page, "Save the entry");
  await page.getByText("Saved.").waitFor();
  return question;
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function expiryOf(name: string): Promise<number | undefined> {
  return (await readEntries(await openByName(program.data, name))).entries[0]?.expiresAt;
}

async function takePictures(page: Page, name: string): Promise<void> {
  if (!isPictured) return;
  for (const width of [390, 1_360]) {
    for (const colorScheme of ["dark", "light"] as const) {
      await page.setViewportSize({ width, height: 1_100 });
      await page.emulateMedia({ colorScheme });
      await page.locator(".entry-value").scrollIntoViewIfNeeded();
      await picture(page, `${name}-${width}-${colorScheme}`);
    }
  }
}

it("an edit keeps the other types and the time of expiry, and names a change of a type", async () => {
  const schema = v.object({
    limits: v.map(v.string(), v.bigint()),
    logins: v.array(v.date()),
    note: v.string(),
  });
  const accounts = await program.open(defineMap("accounts", { schema }));
  const limits = new Map(Object.entries({ day: 100n, month: 3_000n }));
  const account = { limits, logins: [new Date("2026-02-01"), new Date(0)], note: "a\r\nb\u200b" };
  await accounts.set("ann", account, { ttlMs: 3_600_000 });
  const expiresAt = await expiryOf("accounts");
  const page = await open("sel=accounts&key=ann");
  const value = field(page, "Value");
  await expect.poll(() => value.inputValue()).toContain("3000n");
  const text = await value.inputValue();

  await value.fill(text.replace("2026-02-01", "2026-02-30"));
  await page.getByText("does not exist").waitFor();
  await takePictures(page, "editor");
  await value.fill(text.replace("100n", "9007199254740993"));
  await page.getByText("would lose digits").waitFor();

  await value.fill(text.replace('["day", 100n]', '["hour", "10"], ["day", 100]'));
  await page.getByRole("button", { name: "Save the entry" }).click();
  const types = page.getByRole("list", { name: "Changes of types" }).getByRole("listitem");
  expect(await types.allTextContents()).toEqual([
    'value.limits.get("day"): bigint → number',
    'value.limits.get("hour"): string, where the others have bigint',
  ]);
  expect(await findSerious(page, "light")).toEqual([]);
  await takePictures(page, "editor-confirmation");
  await page.getByRole("button", { name: "Go back" }).click();

  await value.fill(text.replace('["day"', '["hour", 10n], ["day"'));
  expect(await save(page)).toMatch(
    /still expires at .*schema\.value\.limits\.get\("hour"\): added 10n/,
  );
  const edited = { ...account, limits: new Map([["hour", 10n], ...limits]) };
  expect(await collect(accounts.entries())).toEqual([["ann", edited]]);
  expect(await expiryOf("accounts")).toBe(expiresAt);

  await expect.poll(() => value.inputValue()).toContain("hour");
  await page.getByRole("checkbox", { name: "Never expire" }).check();
  expect(await save(page)).toContain("never expire");
  expect(await accounts.ttl("ann")).toBe(Number.POSITIVE_INFINITY);
});

it("a key of digits has the type of the other keys, unless another is chosen", async () => {
  const stock = await program.open(defineMap("stock", { schema: v.number() }));
  await stock.set("1001", 5);
  const page = await open("sel=stock");
  await field(page, "Key").fill("1001");
  await field(page, "Value").fill("7");
  await page.getByText("already exists").waitFor();

  const type = page.getByRole("combobox", { name: "Type of the key" });
  await type.selectOption("number");
  await page.getByRole("button", { name: "Save the entry" }).click();
  await page.getByText("number, where the others have string").waitFor();
  await page.getByRole("button", { name: "Go back" }).click();

  await type.selectOption("string");
  await field(page, "Key").fill("1002");
  expect(await save(page)).toContain('creates the entry "1002", whose key is a string');
  expect(Object.fromEntries(await collect(stock.entries()))).toEqual({ 1001: 5, 1002: 7 });
});

it("a new tuple is compared with the other keys at every depth, and a copy says where it went", async () => {
  const key = v.tuple([v.string(), v.number()]);
  const seats = await program.open(defineMap("seats", { key, schema: v.number() }));
  await seats.set(["ann", 1], 5);
  const page = await open(`sel=seats&key=${encodeURIComponent('["ann",1]')}`);
  await expect.poll(() => field(page, "Value").inputValue()).toBe("5");
  const types = page.getByRole("list", { name: "Changes of types" }).getByRole("listitem");
  for (const [typed, warning] of [
    ['["cy", "4"]', "key[1]: string, where the others have number"],
    ['["dan"]', "key: a tuple of 1, where the others have a tuple of 2"],
  ] as const) {
    await field(page, "Key").fill(typed);
    await page.getByRole("button", { name: "Save the entry" }).click();
    expect(await types.allTextContents()).toEqual([warning]);
    await page.getByRole("button", { name: "Go back" }).click();
  }
  await field(page, "Key").fill('["cy", 4]');
  expect(await act(page, "Save the entry")).not.toContain("where the others have");
  await page.getByText(/Saved as a new entry, \["cy", ?4\]/).waitFor();
  expect(await collect(seats.entries())).toEqual([
    [["ann", 1], 5],
    [["cy", 4], 5],
  ]);
});

it("an edit follows the time of expiry, and its refusal goes when it is discarded", async () => {
  const passes = await program.open(defineMap("passes", { schema: v.number() }));
  await passes.set("ann", 1, { ttlMs: 3_600_000 });
  const page = await open("sel=passes&key=ann");
  await page.getByText("It expires at").waitFor();
  await field(page, "Value").fill("2");
  await passes.set("ann", 3);
  await page.getByText("It expires at").waitFor({ state: "detached" });
  await act(page, "Save the entry");
  await page.getByText("was changed in the meantime").waitFor();
  await page.getByRole("button", { name: "Discard my edit" }).click();
  await page.getByText("was changed in the meantime").waitFor({ state: "detached" });
  await expect.poll(() => field(page, "Value").inputValue()).toBe("3");
});

it("a cell, a list and a priority queue keep their time of expiry too", async () => {
  const [schema, ttl] = [v.bigint(), { ttlMs: 3_600_000 }];
  await (await program.open(defineCell("cell", { schema }))).set(1n, ttl);
  await (await program.open(defineList("list", { schema }))).push(1n, ttl);
  const ranks = await program.open(definePriorityQueue("ranks", { schema }));
  await ranks.set("a", 1n, { ...ttl, priority: 0.1 });
  for (const [name, key] of Object.entries({ cell: "", list: "&key=0", ranks: "&key=a" })) {
    const [before] = (await readEntries(await openByName(program.data, name))).entries;
    const page = await open(`sel=${name}${key}`);
    await expect.poll(() => field(page, "Value").inputValue()).toBe("1n");
    await field(page, "Value").fill("2n");
    await save(page);
    const { entries } = await readEntries(await openByName(program.data, name));
    expect(entries).toEqual([{ ...before, value: 2n, version: expect.any(Number) }]);
  }
});

it("a new member of a set of numbers is a number", async () => {
  const ports = await program.open(defineSet("ports", { schema: v.number() }));
  await ports.add(80);
  const page = await open("sel=ports");
  await expect
    .poll(() => page.getByRole("combobox", { name: "Type of the key" }).inputValue())
    .toBe("number");
  await field(page, "Key").fill("443");
  await save(page);
  expect(await ports.has(443)).toBe(true);
});

it("says why a very large value cannot be edited", async () => {
  await (await program.open(defineCell("book", { schema: v.string() }))).set("a".repeat(400_000));
  const page = await open("sel=book");
  await page.getByText("it has 400,002 characters").waitFor();
  expect(await page.getByRole("button", { name: "Save the entry" }).isDisabled()).toBe(true);
});
