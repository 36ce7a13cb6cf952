import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineMachine, GroupKey } from "@mosaik/groups";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import {
  createNode,
  defineCell,
  defineEventLog,
  defineMap,
  defineQueue,
  defineSignal,
  defineStream,
  defineView,
  type Node,
} from "mosaik";
import type { Page } from "playwright";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { findUnclear } from "./clarity.ts";
import { hostileTexts } from "./hostile.ts";
import { checkedThemes, home, picture, type Server, startServer, useRig } from "./rig.ts";

const rig = useRig();
let data: Node;
let worker: Node;
let operator: Server;
let joining: string[];

beforeAll(async () => {
  const authorityKey = systemRandom.bytes(32);
  writeFileSync(join(home, "stored.key"), encodeHex(authorityKey));
  const authorities = [ed25519.identity(authorityKey).peer];
  const options = { network: "stored", authorities, listen: ["127.0.0.1:0"], mdns: false };
  data = await createNode({ ...options, tags: ["name=data-1"], data: "memory", founders: 1 });
  worker = await createNode({ ...options, tags: ["name=worker-1"], seeds: data.addresses });
  joining = ["--network", "stored", "--seed", data.addresses[0] ?? ""];
  operator = await startServer([...joining, "--authority-key", "stored.key"]);
});

afterAll(async () => {
  operator.child.kill("SIGKILL");
  await worker.close();
  await data.close();
});

async function open(query: string, server = operator): Promise<Page> {
  const { page, faults } = await rig.open(server.url + query);
  onTestFinished(async () => {
    await page.context().close();
    expect(faults).toEqual([]);
  });
  return page;
}

/** Presses a button, and confirms if the dialog says what is expected. `meanwhile` runs while the dialog is open. */
async function confirm(
  page: Page,
  name: string,
  says: string,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
  expect(await page.getByRole("dialog").textContent()).toContain(says);
  await meanwhile?.();
  await page.getByRole("button", { name: /^Yes, / }).click();
}

/** Checks that the screen is clear and accessible, and that it fits a wide and a narrow window. */
async function expectWellMade(page: Page, name: string): Promise<void> {
  const wrong = await findUnclear(page);
  for (const [width, theme] of [
    [390, "dark"],
    [1280, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme: theme });
    await picture(page, `${name}-${width}-${theme}`);
    if (checkedThemes.includes(theme)) wrong.push(...(await findSerious(page, theme)));
    wrong.push(...(await findTooWide(page)));
  }
  expect(wrong).toEqual([]);
}

function findTooWide(page: Page): Promise<string[]> {
  return page
    .locator("html, main, main .table")
    .evaluateAll((all) =>
      all
        .filter(({ scrollWidth, clientWidth }) => scrollWidth > clientWidth)
        .map((each) => `${each.ariaLabel ?? each.tagName} is too wide`),
    );
}

const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
const row = (page: Page, name: RegExp) => page.getByRole("row", { name });

describe("a collection", () => {
  it("is paged and searched, and an entry is changed, given a TTL and deleted", async () => {
    const schema = v.object({ cents: v.number(), since: v.date() });
    const prices = await worker.open(defineMap("prices", { schema }));
    const since = new Date("2026-01-02T03:04:05Z");
    await Promise.all(
      Array.from({ length: 60 }, (_, at) => prices.set(`item-${100 + at}`, { cents: at, since })),
    );
    const page = await open("");
    await link(page, "Collections g k").click();
    await row(page, /prices map 60/).waitFor();
    await expectWellMade(page, "collections");
    await link(page, "prices").click();
    await page.getByRole("button", { name: "Next page" }).click();
    await page.getByText("51–60 of 60").waitFor();
    await page.getByRole("textbox", { name: "Keys that start with" }).fill("item-10");
    await link(page, '"item-107"').click();

    const value = page.getByRole("textbox", { name: "Value", exact: true });
    await expect.poll(() => value.inputValue()).toContain("cents: 7");
    await value.fill((await value.inputValue()).replace("cents: 7", "cents: 700"));
    await page.getByRole("textbox", { name: "TTL in seconds" }).fill("3600");
    await confirm(page, "Save the entry", "expire in 3600 seconds");
    await row(page, /item-107.*700.* in (59 min|1 h) \d{4}-.* UTC/).waitFor();
    expect(await prices.get("item-107")).toEqual({ cents: 700, since });
    await page.locator(".value-text", { hasText: "700" }).waitFor(); // a deletion needs the new revision
    await expectWellMade(page, "collection");

    await confirm(page, "Delete the entry", 'This discards the entry "item-107"');
    await row(page, /item-107/).waitFor({ state: "detached" });
    expect(await prices.get("item-107")).toBeUndefined();
  });

  it("keeps its value if the new one is malformed, and is dropped only after a confirmation", async () => {
    const motto = await worker.open(defineCell("motto", { schema: v.string() }));
    await motto.set("hello");
    const page = await open("?s=data&sel=motto");
    const value = page.getByRole("textbox", { name: "Value", exact: true });
    await expect.poll(() => value.inputValue()).toBe('"hello"');
    await value.fill("{oops");
    await page.getByText("The value is refused").waitFor();
    expect(await page.getByRole("button", { name: "Save the entry" }).isDisabled()).toBe(true);

    await page.getByRole("button", { name: "Drop the collection" }).click();
    await page.getByRole("dialog").waitFor();
    await picture(page, "confirmation");
    expect(await findUnclear(page)).toEqual([]);
    await page.keyboard.press("Enter"); // The focus is on the harmless button.
    await page.getByRole("dialog").waitFor({ state: "detached" });
    expect(await motto.get()).toBe("hello");

    await confirm(page, "Drop the collection", "This discards motto with its 1 entry");
    await page.getByRole("heading", { name: "Collections", exact: true }).waitFor();
    expect(await motto.get()).toBeUndefined();
  });

  it("refuses to save or delete an entry that has changed, and keeps what was typed", async () => {
    const credits = await worker.open(defineMap("credits", { schema: v.number() }));
    await credits.set("ann", 50);
    const page = await open("?s=data&sel=credits&key=ann");
    const value = page.getByRole("textbox", { name: "Value", exact: true });
    await expect.poll(() => value.inputValue()).toBe("50");
    await credits.set("ann", 100);
    await expect.poll(() => value.inputValue()).toBe("100");

    await value.fill("110");
    await credits.set("ann", 0);
    await confirm(page, "Save the entry", "0 → 110");
    await page.getByText("was changed in the meantime").waitFor();
    await page.getByText("since you began to edit it").waitFor();
    expect([await credits.get("ann"), await value.inputValue()]).toEqual([0, "110"]);
    await expectWellMade(page, "entry-changed");
    await page.getByRole("button", { name: "Keep my edit" }).click();
    await confirm(page, "Save the entry", "0 → 110");
    await page.getByText("Saved.").waitFor();
    expect(await credits.get("ann")).toBe(110);

    await page.locator(".value-text", { hasText: "110" }).waitFor();
    await page.getByRole("button", { name: "Delete the entry" }).click();
    await credits.set("ann", 5);
    await page.locator(".value-text", { hasText: "5" }).waitFor();
    await page.getByRole("button", { name: /^Yes, / }).click();
    await page.getByText("was changed in the meantime").waitFor();
    expect(await credits.get("ann")).toBe(5);

    await credits.set("bob", 1);
    await page.getByRole("textbox", { name: "Key", exact: true }).fill("bob");
    await page.getByText("already exists").waitFor();
    await link(page, "open it first").click();
    await expect.poll(() => value.inputValue()).toBe("1");
  });

  it("cannot be changed by someone who is no operator", async () => {
    await (await worker.open(defineCell("limit", { schema: v.number() }))).set(3);
    const onlooker = await startServer(joining);
    onTestFinished(() => void onlooker.child.kill("SIGKILL"));
    const page = await open("?s=data&sel=limit", onlooker);
    for (const name of ["Save the entry", "Delete the entry", "Drop the collection"])
      await expect.poll(() => page.getByRole("button", { name }).isDisabled()).toBe(true);
  });
});

it("a group lists its queries, and shows an answer or the reason why there is none", async () => {
  const Seats = defineMachine("seats", {
    initial: () => ({ guests: new Map([["12A", { name: "Ann", bookedAt: new Date(0) }]]) }),
    apply: {},
    query: {
      count: (state) => state.guests.size,
      guest: (state, seat: string) => state.guests.get(seat.toUpperCase()),
    },
  });
  const key = GroupKey.of(systemRandom.bytes(32));
  await using seats = await worker.groups.join(Seats, { key, founders: 1, storage: "memory" });
  await seats.when.online();
  const page = await open("?s=groups");
  await link(page, "seats").click();
  await page.getByRole("radio", { name: "guest" }).check();
  for (const [input, shown] of [
    ["12a", "a string needs double quotes"],
    ["12", 'the query "guest" threw TypeError'],
    ['"12a"', "Date(1970-01-01T00:00:00.000Z)"],
  ] as const) {
    await page.getByRole("textbox", { name: "Input as JSON" }).fill(input);
    await page.getByRole("button", { name: "Run the query" }).click();
    await page.getByText(shown).waitFor();
  }
  await expectWellMade(page, "group-query");
});

it("an event log shows its events and the lag of a group, which is moved and deleted", async () => {
  const schema = v.object({ order: v.number(), cents: v.number() });
  const payments = await worker.open(defineEventLog("payments", { schema }));
  const append = (from: number, length: number) =>
    payments.appendMany(
      Array.from({ length }, (_, at) => ({
        value: { order: from + at, cents: 4_900 },
        key: `customer-${at % 3}`,
      })),
    );
  await append(0, 3);
  const billing = payments.work(
    "billing",
    ({ order }) => {
      if (order === 1) throw new Error("the card has expired");
    },
    { retry: { attempts: 1 } },
  );
  const group = payments.consumerGroup("billing");
  await expect.poll(() => group.status()).toMatchObject({ lag: 0, deadLetters: 1 });
  await billing.close();
  await append(3, 37);

  const page = await open("");
  await link(page, "Event logs g l").click();
  await row(page, /billing payments 37 events \d+ (s|min)/).waitFor();
  await expectWellMade(page, "logs");
  await row(page, /billing/)
    .locator('[data-title="Dead letters"] a')
    .click();
  await page.getByText("the card has expired").first().waitFor();
  await page.goBack();

  await link(page, "payments").click();
  await link(page, "39").click();
  await page
    .getByRole("region", { name: "The event at the offset 39" })
    .getByText("4900")
    .waitFor();
  await page.getByText("40 events, and 1 consumer group with 1 dead letter").waitFor();
  await expectWellMade(page, "log");
  await page.getByRole("button", { name: "Older events" }).click();
  await row(page, /^0 .*customer-0/).waitFor();

  await link(page, "billing").click();
  await page.getByRole("combobox", { name: /^To/ }).selectOption("latest");
  await expectWellMade(page, "consumer-group");
  await confirm(page, "Move the group", "37 events that it has not handled");
  await page.getByText("Moved, and discarded 37 events.").waitFor();
  expect(await group.status()).toMatchObject({ nextOffset: 40, lag: 0, deadLetters: 1 });

  await confirm(page, "Delete the group", "the position of billing");
  await page.getByText("Discards payments with its 40 events.").waitFor();
  await confirm(page, "Drop the event log", "payments with its 40 events");
  await page.getByRole("heading", { name: "Event logs", exact: true }).waitFor();
  expect(await payments.status()).toMatchObject({ nextOffset: 0, groups: [] });
});

it("a move discards only what its dialog has promised, and a retried event is reported as handled", async () => {
  const clicks = await worker.open(defineEventLog("clicks", { schema: v.number() }));
  const append = (length: number) =>
    clicks.appendMany(Array.from({ length }, (_, value) => ({ value })));
  const group = clicks.consumerGroup("stats");
  await append(120);
  let isMended = false;
  const handle = (value: number): void => {
    if (value === 110 && !isMended) throw new Error("not yet");
  };
  const stats = clicks.work("stats", handle, { retry: { attempts: 1 } });
  await expect.poll(() => group.status()).toMatchObject({ lag: 0, deadLetters: 1 });
  isMended = true;
  const page = await open("?s=queues&sel=clicks%23stats&job=110");
  await confirm(page, "Retry job", "will run again");
  await page.getByText("The event was handled").waitFor();
  expect(await group.status()).toMatchObject({ nextOffset: 120, lag: 0, deadLetters: 0 });
  await stats.close();

  await page.goto(`${operator.url}?s=logs&sel=clicks&group=stats`);
  await page.getByRole("combobox", { name: /^To/ }).selectOption("offset");
  await page.getByRole("textbox", { name: "Offset" }).fill("100");
  await confirm(page, "Move the group", "its position, but no event", () => group.seek("first"));
  await page.getByText("has been moved back in the meantime, so nothing was discarded").waitFor();
  expect(await group.status()).toMatchObject({ nextOffset: 0, lag: 120 });

  await page.getByRole("combobox", { name: /^To/ }).selectOption("latest");
  await confirm(page, "Move the group", "120 events that it has not handled", () => append(5));
  await page.getByText("Moved, and discarded 120 events.").waitFor();
  expect(await group.status()).toMatchObject({ nextOffset: 120, lag: 5 });

  await page.getByText("the position of stats, 5 events").waitFor();
  await confirm(page, "Delete the group", "5 events", () => group.seek("first"));
  await page.getByText("has been moved back in the meantime").waitFor();
  expect(await group.status()).toMatchObject({ nextOffset: 0, lag: 125 });
});

it("a cancelled workflow waits for no signal, even before a worker has undone its steps", async () => {
  const trips = await worker.open(defineQueue("trips", { schema: v.string() }));
  const booking = trips.work(
    async (_, run) => {
      await run.step("book", () => {}, { compensate: () => {} });
      await run.waitForSignal(defineSignal("paid", { schema: v.boolean() }));
    },
    { steps: ["*"] },
  );
  await trips.add("Rome", { id: "rome" });
  const page = await open("?s=queues&sel=trips&job=rome");
  await page.getByText("awaited").waitFor();
  await booking.close();
  await confirm(page, "Cancel job", "its open waits");
  await page.getByText("and will then be cancelled").waitFor();
  expect(await page.getByText("awaited").count()).toBe(0);
  await page.getByRole("list", { name: "Timeline" }).getByText("abandoned").waitFor();
});

it("a recording shows its recorders, its views, and how many items it lacks where", async () => {
  const Readings = defineEventLog("readings", { schema: v.number() });
  const readings = await worker.open(Readings);
  // The log does not accept a text, so the recording lacks those items.
  const Items = defineStream("items", { schema: v.any() });
  await using _recorder = worker.streams.record(Items, readings, {
    unknownFields: "drop",
    onGap: () => {},
  });
  await using producer = worker.streams.produce(Items);
  await producer.sendMany([10, "a", "b", 20]);
  const page = await open("?s=logs&sel=readings");
  await page.getByText("It lacks 2 items of the streams that it records.").waitFor();
  await page.locator('[data-title="Items missing before"]', { hasText: "2" }).waitFor();
  await row(page, /items worker-1 running 1 0 B/).waitFor();

  const sum = { from: Readings, initial: () => 0 };
  await using _total = data.views.fold(
    defineView("total", { ...sum, version: 3, reduce: (total, value) => total + value }),
  );
  const reduce = (): number => {
    throw new Error("not written yet");
  };
  await using _mean = worker.views.fold(defineView("mean", { ...sum, reduce }));
  await row(page, /total data-1 3 ready 0 events 2/).waitFor();
  await row(page, /mean worker-1 – stopped: HANDLER_FAILED 2 events/).waitFor();
  await expectWellMade(page, "recording");
  await page.goto(`${operator.url}?s=topology`);
  await page.locator(".box.is-view", { hasText: "mean" }).getByText("1 stopped").waitFor();
});

describe("a lock", () => {
  it("shows its holder and waiters by name, and passes on when its lease is ended", async () => {
    const { signal } = await worker.lock("invoices");
    const waiter = data.lock("invoices");
    const page = await open("");
    await link(page, "Locks g x").click();
    await row(page, /invoices lock worker-1 .* UTC\S* data-1/).waitFor();
    await link(page, "invoices").click();
    await expectWellMade(page, "lock");
    await confirm(page, "End the lease on this lock", "the lease of worker-1");
    await using _next = await waiter;
    expect(signal.aborted).toBe(true);
    await row(page, /invoices lock data-1/).waitFor();
    await confirm(page, "End the lease on this lock", "the lease of data-1");
    await page.getByText("The lease of data-1 was ended, and nobody holds the lock now").waitFor();
  });

  it("stays with a successor who got it while the operator was being asked", async () => {
    const first = await worker.lock("stock");
    const second = data.lock("stock");
    const page = await open("?s=locks&sel=stock");
    await page.getByRole("button", { name: "End the lease on this lock" }).click();
    await first.release();
    await using successor = await second;
    await page.locator('[data-title="Holder"]', { hasText: "data-1" }).waitFor();
    await page.getByRole("button", { name: /^Yes, / }).click();
    await page.getByText("worker-1 no longer held it.").waitFor();
    expect(successor.signal.aborted).toBe(false);
  });
});

it("schedules show their zone and their next run", async () => {
  const reports = await worker.open(defineQueue("reports", { schema: v.string() }));
  await reports.add("sales");
  await reports.schedule("nightly", "0 3 * * *", "sales", { timeZone: "Europe/Berlin" });
  const page = await open("");
  await link(page, "Schedules g h").click();
  await row(page, /nightly as a job of reports 0 3 \* \* \* in Europe\/Berlin – .* UTC/).waitFor();
  await expectWellMade(page, "schedules");
  await link(page, "Storage g d").click();
  await row(page, /data-1 leader ready memory only/).waitFor();
  await row(page, /reports queue/).waitFor();
  await expectWellMade(page, "storage");
});

it("whatever an application stores is only ever text, and stays in its place", async () => {
  const name = "<img src=x onerror='globalThis.pwned=1'>";
  const texts = hostileTexts.map((text) => text.slice(0, 50_000).toWellFormed());
  const map = await worker.open(defineMap(name, { schema: v.string() }));
  const log = await worker.open(defineEventLog(`${name}s`, { schema: v.string() }));
  for (const text of texts) {
    const key = text.slice(0, 120);
    await map.set(key, text);
    await log.append(text, { key, id: key });
    await worker.lock(key); // It is released with the node.
  }
  const selected = encodeURIComponent(name);
  const queries = [`data&sel=${selected}&key=__proto__`, `logs&sel=${selected}s&event=0`, "locks"];
  const page = await open("");
  for (const query of queries) {
    await page.goto(`${operator.url}?s=${query}`);
    await expect.poll(() => page.locator("main tbody tr").count()).toBe(texts.length);
    await picture(page, `hostile-${query.slice(0, 4)}`);
    expect(await page.locator("main :is(img, iframe, script, svg[onload])").count()).toBe(0);
    expect(await page.evaluate(() => "pwned" in globalThis)).toBe(false);
    expect(await page.locator("main").textContent()).not.toMatch(/[\u202E\u2066]/);
    expect(await findTooWide(page)).toEqual([]);
  }
});
