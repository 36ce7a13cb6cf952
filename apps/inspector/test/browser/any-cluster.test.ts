import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueTicket, jwtTickets } from "@mosaik/discovery/tickets";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519, systemRandom } from "@mosaik/primitives/system";
import type { Grant } from "@mosaik/transport";
import { createNode, defineMap } from "mosaik";
import type { Page } from "playwright";
import * as v from "valibot";
import { describe, expect, it, onTestFinished } from "vitest";
import { home, type OpenPage, startProgram, startServer, useRig } from "./rig.ts";

const rig = useRig();

const verdict = (page: Page, text: string): Promise<void> =>
  page.getByTestId("verdict").filter({ hasText: text }).waitFor({ timeout: 60_000 });

const killAfterTest = (child: ChildProcess): void =>
  onTestFinished(() => void child.kill("SIGKILL"));

async function inspect(
  args: readonly string[],
  env = {},
): Promise<OpenPage & { server: ChildProcess }> {
  const { child, url } = await startServer(args, env);
  killAfterTest(child);
  const opened = await rig.open(url);
  onTestFinished(() => opened.page.context().close());
  return { ...opened, server: child };
}

it("mosaik inspect shows the nodes and the queue of the unchanged mail program", async () => {
  // Another test checks that this file is the program in the guide, letter for letter.
  const mails = join(import.meta.dirname, "../../../../examples/mails.ts");
  // Other tests run the same program, so this one has its own mDNS port and its own register of data nodes.
  const env = { HOME: home, USERPROFILE: home, MOSAIK_MDNS: "45372" };
  const programs = [[], ["worker"]].map((args) => startProgram(mails, args, env));
  for (const { child } of programs) killAfterTest(child);
  await Promise.all(programs.map(({ lines }) => once(lines, "line")));

  const { page, faults } = await inspect(["--network", "quickstart"], env);
  await verdict(page, "2 nodes, no problems; the next loss stops writes");
  await page.getByRole("navigation").getByRole("link", { name: "Queues" }).click();
  await page.getByRole("link", { name: "mails" }).first().waitFor();
  expect(faults).toEqual([]);
});

it("mosaik inspect draws the graph of the unchanged quickstart, and names a converter that was killed", async () => {
  // Another test checks that this file is the program of "Get started", letter for letter.
  const quickstart = join(import.meta.dirname, "../../../../examples/quickstart.ts");
  const env = { MOSAIK_MDNS: "45392" }; // a port of its own, since other tests run the same program
  const start = (...args: string[]) => {
    const program = startProgram(quickstart, args, env);
    killAfterTest(program.child);
    return program;
  };
  start("sensor");
  const first = start("converter", "1");
  start("converter", "2");
  await once(start("display").lines, "line");

  const { page, faults } = await inspect(["--network", "quickstart"], env);
  await verdict(page, "4 nodes, 2 streams active, no problems");
  await page.getByRole("navigation").getByRole("link", { name: "Topology" }).click();
  for (const text of ["sensor-1", "readings", "converter × 2", "reports", "display-1"])
    await page.locator(".box").filter({ hasText: text }).first().waitFor();

  first.child.kill("SIGKILL");
  await page.getByRole("navigation").getByRole("link", { name: "Overview" }).click();
  await page.locator(".problems li").filter({ hasText: "converter-1 disappeared" }).waitFor();
  start("converter", "1");
  await verdict(page, "4 nodes, 2 streams active, no problems");
  expect(faults).toEqual([]);
});

describe("mosaik inspect on a program with one stream", () => {
  const program = join(import.meta.dirname, "../../../../examples/hello-stream.ts");
  const env = { MOSAIK_MDNS: "45371" }; // a port of its own, since other tests run the same program

  async function startPrograms(count: number): Promise<ChildProcess[]> {
    const programs = Array.from({ length: count }, () => startProgram(program, [], env));
    for (const { child } of programs) killAfterTest(child);
    await Promise.all(programs.map(({ lines }) => once(lines, "line")));
    return programs.map(({ child }) => child);
  }

  // The next test finds the same program by its name, and `tour.test.ts` checks the list of streams.
  it("finds it by its name alone, and shows a healthy network with its stream", {
    tags: "nightly",
  }, async () => {
    await startPrograms(2);
    const { page, faults } = await inspect(["--network", "quickstart"], env);
    await verdict(page, "2 nodes, 1 stream active, no problems");
    await page.getByRole("navigation").getByRole("link", { name: "Streams" }).click();
    await page.getByRole("link", { name: "hello" }).waitFor();
    expect(await page.locator(".notice").allTextContents()).toEqual([]);
    expect(faults).toEqual([]);
  });

  it("tells apart a lost server, a server that reaches no node, and a node that is down", async () => {
    const nodes = await startPrograms(3);
    const { page, faults, server } = await inspect(["--network", "quickstart"], env);
    const problems = page.locator(".problems li");
    const healthy = "3 nodes, 1 stream active, no problems";
    await verdict(page, healthy);

    server.kill("SIGSTOP");
    await page.getByText("This page has lost its server. The network may be fine.").waitFor();
    await verdict(page, "unknown");
    expect(await problems.count()).toBe(0);
    server.kill("SIGCONT");
    await verdict(page, healthy);

    // To the inspector, this looks the same as a cable that was pulled out of its own machine.
    for (const node of nodes) node.kill("SIGSTOP");
    await page.getByText("The inspector reaches no node.").waitFor();
    await verdict(page, "unknown");
    expect(await problems.count()).toBe(0);
    for (const node of nodes) node.kill("SIGCONT");
    await verdict(page, healthy);

    // A survivor without a name that started in the last 15 seconds counts as the replacement of one node, so two die.
    for (const node of nodes.slice(1)) node.kill("SIGKILL");
    await problems.filter({ hasText: "disappeared" }).first().waitFor();
    await verdict(page, "1 node");
    await page
      .locator(".drawing")
      .getByRole("link", { name: /missing$/ })
      .first()
      .click();
    await problems.and(page.locator("[aria-current]")).waitFor();
    expect(faults).toEqual([]);
  });
});

describe("mosaik inspect where a secret and tickets are required", () => {
  const network = "guarded";
  const issuerKey = systemRandom.bytes(32);
  const issuer = ed25519.identity(issuerKey).peer;
  const secret = encodeHex(systemRandom.bytes(32));

  async function credentials(grants: readonly Grant[]) {
    const secretKey = systemRandom.bytes(32);
    const { peer } = ed25519.identity(secretKey);
    const claims = { secretKey: issuerKey, network, peer, class: "join", grants };
    return { secretKey, tickets: [(await issueTicket(claims)).ticket] };
  }

  it("reads and acts with the key and the ticket of the command, which never reach the browser", async () => {
    const admit = jwtTickets({ issuer, class: "join" });
    const guarded = { network, secret, admit, listen: ["127.0.0.1:0"], mdns: false };
    await using data = await createNode({
      ...guarded,
      ...(await credentials(["*"])),
      data: "memory",
      founders: 1,
    });
    const seeds = data.addresses;
    await using client = await createNode({ ...guarded, ...(await credentials(["*"])), seeds });
    const prices = await client.open(defineMap("prices", { schema: v.number() }));
    await prices.set("nail", 7);

    const { secretKey, tickets } = await credentials(["operate:node"]);
    const files = { key: encodeHex(secretKey), ticket: tickets.join("\n"), secret };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(home, name), text);
    const { page, faults } = await inspect([
      ...["--network", network, "--seed", seeds[0] ?? "", "--admit", issuer],
      ...Object.keys(files).flatMap((name) => [`--${name}-file`, name]),
    ]);
    const received: Buffer[] = [];
    // A feed does not end in time for its body to be asked for, so the page passes on whatever it reads.
    await page.exposeFunction("keep", (bytes: number[]) => received.push(Buffer.from(bytes)));
    await page.addInitScript(() => {
      const original = fetch;
      globalThis.fetch = async (...args) => {
        const response = await original(...args);
        const write = (chunk: Uint8Array) => Reflect.get(globalThis, "keep")([...chunk]);
        response
          .clone()
          .body?.pipeTo(new WritableStream({ write }))
          .catch(() => {});
        return response;
      };
    });
    await page.reload();
    await verdict(page, "2 nodes, shared data in memory only");

    await page.getByRole("navigation").getByRole("link", { name: "Collections" }).click();
    await page.getByRole("link", { name: "prices" }).click();
    const row = page.getByRole("row", { name: /"nail" 7/ });
    await row.waitFor();
    await row.getByRole("link").click();
    await page.getByRole("button", { name: "Delete the entry" }).click();
    await page.getByRole("button", { name: /^Yes, / }).click();
    await row.waitFor({ state: "detached" });
    expect(await prices.get("nail")).toBeUndefined();

    await page.getByRole("navigation").getByRole("link", { name: "Nodes" }).click();
    await page
      .locator("main")
      .getByRole("link", { name: data.nameOf(data.peer) })
      .first()
      .click();
    await page.getByText("Signed entry").waitFor();
    const seen = Buffer.concat([...received, Buffer.from(page.url())]);
    expect(seen.includes("nail")).toBe(true);
    const secrets = [...Object.values(files), Buffer.from(secretKey)];
    expect(secrets.filter((each) => seen.includes(each))).toEqual([]);
    expect(faults).toEqual([]);
  });
});
