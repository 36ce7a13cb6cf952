import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import express from "express";
import { createNode } from "mosaik";
import { expect, it, onTestFinished } from "vitest";
import { createInspectorFrom } from "../../../../packages/cli/src/inspector/inspector.ts";
import { builtPage } from "../../server/build.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

async function listen(server: ReturnType<typeof createServer>): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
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
  let turn = 0;
  const proxy = createServer((incoming, outgoing) => {
    const { method, headers, url = "" } = incoming;
    if (!url.startsWith("/shop/")) return void outgoing.writeHead(404).end();
    const port = ports[turn++ % ports.length];
    const sent = request({ port, method, headers, path: url.slice("/shop".length) }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(sent.on("error", () => outgoing.destroy()));
  });
  const url = `http://127.0.0.1:${await listen(proxy)}/shop/admin/jobs`;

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
