import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { getRequestListener } from "@hono/node-server";
import { superjsonText } from "@mosaik/primitives/internal";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
import { createNode, defineMap, silentLogger } from "mosaik";
import * as v from "valibot";
import { expect, it, onTestFinished } from "vitest";
import { createInspectorFrom } from "../../../../packages/cli/src/inspector/inspector.ts";
import { procedures } from "../../../../packages/cli/src/inspector/procedures/index.ts";
import { builtPage } from "../../server/build.ts";
import { useRig } from "./rig.ts";
import { act } from "./shop-rig.ts";

const rig = useRig();

async function listen(server: ReturnType<typeof createServer>): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/**
 * Starts a reverse proxy that removes the prefix `/shop`, replaces the Host header and takes turns between the
 * instances. Returns the URL of the inspector that they have mounted at `/admin/jobs`.
 */
async function startProxy(ports: readonly number[]): Promise<string> {
  let turn = 0;
  const proxy = createServer((incoming, outgoing) => {
    const { method, url = "" } = incoming;
    if (!url.startsWith("/shop/")) return void outgoing.writeHead(404).end();
    const { host, ...others } = incoming.headers;
    const headers = { ...others, "x-forwarded-host": host };
    const port = ports[turn++ % ports.length];
    const path = url.slice("/shop".length);
    const sent = request({ host: "127.0.0.1", port, method, headers, path }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(sent.on("error", () => outgoing.destroy()));
  });
  return `http://127.0.0.1:${await listen(proxy)}/shop/admin/jobs`;
}

it("works at /admin/jobs behind a login, and behind a proxy that adds a prefix and takes turns between instances", async () => {
  const shop = { network: "mounted", secret: randomBytes(32).toString("hex"), mdns: false };
  const listening = { ...shop, listen: ["127.0.0.1:0"] };
  await using data = await createNode({ ...listening, data: "memory", founders: 1 });
  await using one = await createNode({ ...listening, seeds: [data.invite()] });
  await using two = await createNode({ ...listening, seeds: [data.invite()] });

  const ports: number[] = [];
  for (const node of [one, two]) {
    const inspector = createInspectorFrom(builtPage, node, {
      authorize(_, request: express.Request) {
        const access = request.get("cookie")?.replace("access=", "");
        return (access === "read" || access === "change") && { user: "ann", access };
      },
    });
    const app = express().use(express.json()).use("/admin/jobs", inspector.handle);
    ports.push(await listen(createServer(app)));
  }
  const url = await startProxy(ports);

  const { page, faults } = await rig.open(url);
  const signIn = (value: string) => page.context().addCookies([{ name: "access", value, url }]);
  await page.getByText("You may not use the inspector").waitFor();

  await signIn("read");
  await page.goto(url);
  await page.getByTestId("verdict").filter({ hasText: "3 nodes" }).waitFor();
  await page.getByRole("navigation").getByRole("link", { name: "Nodes" }).click();
  await page
    .locator("main")
    .getByRole("link", { name: data.nameOf(data.peer) })
    .first()
    .click();
  await page.reload();
  await page.getByText("Signed entry").waitFor();
  const button = page.getByRole("button", { name: "Change log level", exact: true });
  expect(await button.isDisabled()).toBe(true);
  await page.getByText("Ask an administrator for that right.").waitFor();

  // A hidden tab gives up its connection, and the feed that it gets when it is shown again brings the new rights.
  const setHidden = (value: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, value);
  const hungUp = page.waitForEvent("requestfailed", (sent) => sent.url().endsWith("/api/feed"));
  await setHidden(true);
  await hungUp;
  await signIn("change");
  await setHidden(false);
  await button.click();
  await page.getByRole("button", { name: /^Yes, / }).click();
  await page.getByText("logs nothing").waitFor();
  await page.context().clearCookies();
  await page.getByRole("heading", { name: "You are signed out" }).waitFor();
  const left = (await page.locator("body").textContent()) ?? "";
  expect(left).not.toMatch(/server lost|Signed entry|mounted/);
  expect(left + (await page.title())).not.toContain(data.nameOf(data.peer));
  // From now on, only the feed asks whether the user is back.
  const asked = new Set<string | undefined>();
  const nextFeed = () => page.waitForRequest(/api\/feed$/);
  await nextFeed();
  page.on("request", (sent) => asked.add(sent.url().split("/").at(-1)));
  for (let feeds = 0; feeds < 4; feeds++) await nextFeed();
  expect([...asked]).toEqual(["feed"]);
  await signIn("read");
  await page.getByText("Signed entry").waitFor();
  expect(faults).toEqual([]);
  await page.context().close();
});

it("in Hono and Fastify behind a proxy, a stranger sees nothing, a reader changes nothing, and a logout clears the page", async () => {
  const shop = { network: "mounted", secret: randomBytes(32).toString("hex"), mdns: false };
  await using node = await createNode({
    ...shop,
    listen: ["127.0.0.1:0"],
    data: "memory",
    founders: 1,
    log: silentLogger,
  });
  const salaries = await node.open(defineMap("salaries", { schema: v.number() }));
  await salaries.set("bob", 54_321);

  using inspector = createInspectorFrom(builtPage, node, {
    authorize({ headers, url }) {
      const access = headers.get("cookie")?.replace("access=", "");
      if (access !== "read" && access !== "change") return false;
      return { user: "ann", access: url.endsWith("/collection.delete") ? "read" : access };
    },
  });
  const hono = new Hono().all("/admin/jobs/*", (context) => inspector.fetch(context));
  const app = fastify().all("/admin/jobs", inspector.handle).all("/admin/jobs/*", inspector.handle);
  await app.ready();
  const honoListener = getRequestListener(hono.fetch, { overrideGlobalObjects: false });
  const ports = [await listen(createServer(honoListener)), await listen(app.server)];
  const url = await startProxy(ports);

  /** Sends a request to each of the two servers, which take turns while no page is open. A body makes it a call. */
  const askBoth = async (cookie: string, path: string, input?: object) => {
    const headers = { cookie, origin: new URL(url).origin, "content-type": "application/json" };
    const init = { headers, ...(input && { method: "POST", body: superjsonText(input) }) };
    const ask = async () => {
      const response = await fetch(new URL(path, `${url}/`), init);
      return { path, status: response.status, text: await response.text() };
    };
    return [await ask(), await ask()];
  };
  const fromBoth = (path: string, status: number, text: string) =>
    ports.map(() => ({ path, status, text: expect.stringContaining(text) }));

  const entry = { name: "salaries", key: "bob" };
  const reading = "api/collection.entry";
  expect(await askBoth("access=read", reading, entry)).toEqual(fromBoth(reading, 200, "54321"));
  const [html] = await askBoth("access=read", url);
  const script = new URL(/src="([^"]+)"/.exec(html?.text ?? "")?.[1] ?? "", url).href;
  expect(await askBoth("access=read", script)).toEqual(fromBoth(script, 200, "import"));

  const noEntry = "You may not use the inspector";
  for (const path of [url, script])
    expect(await askBoth("", path)).toEqual(fromBoth(path, 403, noEntry));
  for (const path of ["feed", ...Object.keys(procedures)].map((name) => `api/${name}`))
    expect(await askBoth("", path, entry)).toEqual(fromBoth(path, 403, noEntry));
  for (const [name, { kind }] of Object.entries(procedures)) {
    if (kind !== "change") continue;
    const path = `api/${name}`;
    expect(await askBoth("access=read", path, entry)).toEqual(fromBoth(path, 403, "not change"));
  }
  expect(await salaries.get("bob")).toBe(54_321);

  const { page, faults } = await rig.open(`${url}?s=data&sel=salaries&key=bob`);
  onTestFinished(() => page.context().close());
  const signIn = (value: string) => page.context().addCookies([{ name: "access", value, url }]);
  expect(await page.locator("body").textContent()).toContain(noEntry);

  await signIn("read");
  await page.reload();
  await page.getByText("54321").first().waitFor();
  await page.getByText("Ask an administrator for that right.").first().waitFor();
  for (const name of ["Delete the entry", "Drop the collection"])
    expect(await page.getByRole("button", { name, disabled: false }).count()).toBe(0);

  await signIn("change");
  await page.reload();
  const value = page.getByRole("textbox", { name: "Value", exact: true });
  await value.fill("65432");
  await act(page, "Save the entry");
  await page.getByText("Saved.").waitFor();
  expect(await salaries.get("bob")).toBe(65_432);

  // This application lets nobody delete. That refusal is no logout, which would discard the draft.
  await value.fill("76543");
  await act(page, "Delete the entry");
  await page.getByText("Ask an administrator for that right.").first().waitFor();
  expect(await salaries.get("bob")).toBe(65_432);
  expect(await value.inputValue()).toBe("76543");

  // Further feeds get no answer, so only the 403 of a call can tell the page of the logout.
  await page.route("**/api/feed", () => {});
  await page.context().clearCookies();
  await page.getByRole("heading", { name: "You are signed out" }).waitFor({ timeout: 30_000 });
  expect(await page.locator("body").textContent()).not.toMatch(/65432|salaries|connected/);
  expect(faults).toEqual([]);
});
