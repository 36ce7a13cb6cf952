import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  authorization,
  gateway,
  need,
  node,
  run,
  startGateway,
  stopGateway,
  url,
} from "./gateway-process.ts";
import { Mails, Prices } from "./shop.ts";

// `mosaik gateway` runs as a real process, and real clients use it. The scripts are those of the guide.

const root = join(import.meta.dirname, "../../../..");
const guide = readFileSync(join(root, "docs/guides/http-gateway.md"), "utf8");

beforeAll(startGateway);
afterAll(stopGateway);

/** Runs the block of the guide that begins with a text. Its comment lines are what it must print. */
async function expectAsInGuide(interpreter: string, beginning: string): Promise<void> {
  const start = guide.indexOf(beginning);
  const script = guide.slice(start, guide.indexOf("```", start));
  const printed = (await run(interpreter, "-c", script)).split("\n").filter(Boolean);
  expect(printed).toEqual(script.match(/(?<=^# ).*/gm));
}

test("the curl commands of the guide print what it says", async (context) => {
  need(context, "curl");
  await expectAsInGuide("sh", "api() {");
});

test("the Python client of the guide prints what it says", async (context) => {
  need(context, "python3");
  await using producer = node.streams.produce(Prices);
  const sending = setInterval(() => producer.trySend({ sku: "nail", cents: 100 }), 50);
  await expectAsInGuide("python3", "import json").finally(() => clearInterval(sending));
  await expect.poll(() => producer.consumers).toEqual([]);
});

test("curl gets 413 for a large body, with and without a length", async (context) => {
  need(context, "curl");
  const upload = `head -c 20000000 /dev/zero | curl -sS -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $TOKEN" $GATEWAY/functions/sum`;
  expect(await run("sh", "-c", `${upload} --data-binary @-`)).toBe("413");
  expect(await run("sh", "-c", `${upload} -X POST -T -`)).toBe("413");
});

test("on SIGTERM it ends its streams, serves requests during the delay, and exits with 0", async () => {
  const stream = await fetch(`${url}/streams/prices`, { headers: { authorization } });
  const exited = once(gateway, "exit");
  gateway.kill("SIGTERM");
  expect(await stream.text()).toContain('"code":"CLOSED"');

  const late = await fetch(`${url}/queues/mails/jobs`, {
    method: "POST",
    headers: { authorization, "content-type": "application/json" },
    body: JSON.stringify({ value: { to: "eve" }, id: "late" }),
  });
  expect(late.status).toBe(202);
  expect(await exited).toEqual([0, null]);
  expect(await (await node.open(Mails)).waitFor("late")).toBe("sent to eve");
});
