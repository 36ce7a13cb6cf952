import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream/promises";
import { createNode } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { createGateway } from "../../src/gateway/index.ts";
import { token } from "./client.ts";
import { eventLogs, Sales } from "./shop.ts";

/** Node.js has the EventSource of the browsers, but only behind a flag. */
const page = `
  const source = new EventSource(process.argv[1]);
  source.addEventListener("start", () => console.log("start"));
  source.addEventListener("item", ({ data }) => console.log(JSON.parse(data).value.sku));
  source.addEventListener("problem", ({ data }) => console.log(JSON.parse(data).code));
  source.onerror = () => source.readyState === EventSource.CLOSED && console.log("gave up");
  process.stdin.resume();
`;

test("a real EventSource loses nothing in a deploy, and stops when its log was dropped", async () => {
  await using node = await createNode({ network: "sse", data: "memory", listen: ["127.0.0.1:0"] });
  const sales = await node.open(Sales);
  await sales.append({ sku: "old" });
  let gateway = createGateway(node, { token, eventLogs });
  // An application that adds the token, which a page must not know.
  const server = createServer(async (incoming, outgoing) => {
    const lastEventId = String(incoming.headers["last-event-id"] ?? "");
    const headers = { authorization: `Bearer ${token}`, "last-event-id": lastEventId };
    const response = await gateway.fetch(new Request(`http://app${incoming.url}`, { headers }));
    outgoing.writeHead(response.status, Object.fromEntries(response.headers));
    await pipeline(response.body ?? [], outgoing).catch(() => {});
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/logs/sales?start=latest`;
  const client = spawn(process.execPath, ["--experimental-eventsource", "-e", page, url]);
  onTestFinished(() => {
    client.kill();
    server.close();
  });
  const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
  const expectLines = async (...expected: string[]) => {
    for (const line of expected) expect((await lines.next()).value).toBe(line);
  };
  await expectLines("start");

  // The client has had no event yet, and its first attempt to reconnect meets the closed gateway.
  await gateway.close();
  await sales.append({ sku: "nail" });
  await expectLines("CLOSED", "CLOSED");
  gateway = createGateway(node, { token, eventLogs });
  await expectLines("start", "nail");
  await sales.append({ sku: "screw" });
  await expectLines("screw");

  await node.data.drop("sales");
  await expectLines("POSITION_LOST", "gave up");
}, 60_000);
