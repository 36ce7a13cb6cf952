import { request } from "node:http";
import { expect, it } from "vitest";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { mayConnect } from "../../src/libp2p/sockets/websockets.ts";
import { createEchoNode } from "./echo.ts";

/** The status with which a node answers a WebSocket of a page. */
function knock(port: number, origin: string | undefined): Promise<number | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
  const headers = {
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
    host: "rebound.example", // a name that its owner made point to this machine
    ...(origin !== undefined && { origin }),
  };
  const sent = request({ host: "127.0.0.1", port, path: "/", headers });
  sent.on("upgrade", ({ statusCode }, socket) => {
    socket.destroy();
    resolve(statusCode);
  });
  sent.on("response", ({ statusCode }) => resolve(statusCode));
  sent.on("error", reject).end();
  return promise;
}

it("a node on this machine refuses pages of other origins, unless it was told of them", async () => {
  const options = { listen: ["ws://127.0.0.1:0"], origins: ["https://app.example"] };
  const node = await createEchoNode({ transport: libp2pTransport(options) });
  const port = Number(/tcp\/(\d+)/.exec(node.addresses[0] ?? "")?.[1]);
  const pages = [undefined, "http://localhost:8080", "https://app.example"];
  const strangers = ["https://evil.example", "null", "http://localhost.evil.example"];
  const statuses = await Promise.all([...pages, ...strangers].map((origin) => knock(port, origin)));
  expect(statuses).toEqual([101, 101, 101, 403, 403, 403]);
  await node.close();
});

it("pages of any origin may connect over the network, or through a proxy, by default", () => {
  const plain = { origins: undefined, announce: [] };
  const proxied = { origins: undefined, announce: ["/dns4/app.example/tcp/443/tls/ws"] };
  const page = "https://app.example";
  expect(mayConnect(page, "127.0.0.1", plain)).toBe(false);
  expect(mayConnect(page, "::ffff:127.0.0.1", plain)).toBe(false);
  expect(mayConnect(page, "192.0.2.1", plain)).toBe(true);
  expect(mayConnect(page, "127.0.0.1", proxied)).toBe(true);
  expect(mayConnect(page, "192.0.2.1", { ...plain, origins: ["https://other.example"] })).toBe(
    false,
  );
});

it("an origin is checked", () => {
  expect(() => libp2pTransport({ origins: ["app.example"] })).toThrow(RangeError);
});
