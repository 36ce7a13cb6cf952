import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "@mosaik/testing/internal/processes";
import { io } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = join(import.meta.dirname, "replace-redis.ts");

async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

test("the diff of the tutorial results in this program, letter for letter", () => {
  const page = readFileSync(join(import.meta.dirname, "../docs/guides/redis-adapters.md"), "utf8");
  const [, diff = ""] = /```diff\n(.*?)```/s.exec(page) ?? [];
  const kept = diff.split("\n").filter((line) => !line.startsWith("-"));
  expect(kept.map((line) => line.slice(1)).join("\n")).toBe(readFileSync(file, "utf8"));
});

test("three processes share logins, a limit, a cache and a room, also after one is killed", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-replace-redis-"));
  onTestFinished(() => {
    killExamples();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  writeFileSync(join(folder, "secret"), randomBytes(32).toString("hex"), { mode: 0o600 });
  const addresses = await Promise.all([freeAddress(), freeAddress(), freeAddress()]);
  const start = async (index: number) => {
    const server = startExample(file, [], {
      PORT: "0",
      MOSAIK_SECRET_FILE: join(folder, "secret"),
      MOSAIK_SEED: addresses.join(),
      MOSAIK_LISTEN: addresses[index] ?? "",
      MOSAIK_DIR: join(folder, String(index)),
    });
    const [, port] = await server.said(/listening on .*port: (\d+)/);
    return { ...server, url: `http://127.0.0.1:${port}` };
  };
  const [a, b, c] = await Promise.all([start(0), start(1), start(2)]);
  const logIn = ({ url }: typeof a) => fetch(`${url}/login/ann`, { method: "POST" });
  const cookie = (await logIn(a)).headers.get("set-cookie")?.split(";")[0] ?? "";
  const get = async ({ url }: typeof a, path: string) =>
    (await fetch(url + path, { headers: { cookie } })).text();

  expect(await get(b, "/me")).toBe("ann\n");
  const report = await get(a, "/report");
  expect(report).toMatch(/^computed by/);
  expect(await get(c, "/report")).toBe(report);
  const statuses = [];
  for (const server of [b, c, a, b, c]) statuses.push((await logIn(server)).status);
  expect(statuses).toEqual([200, 200, 200, 200, 429]);

  const connect = async ({ url }: typeof a, extraHeaders: Record<string, string>) => {
    const socket = io(url, { transports: ["websocket"], extraHeaders });
    onTestFinished(() => void socket.close());
    await new Promise<void>((resolve) => socket.once("connect", resolve));
    return socket;
  };
  const [ann, guest] = await Promise.all([connect(b, { cookie }), connect(c, {})]);
  const say = (text: string) =>
    new Promise((resolve) => {
      guest.once("said", resolve);
      ann.emit("say", text);
    });
  expect(await say("hello")).toBe("ann: hello");

  a.kill();
  await a.ended;
  expect(await say("still here")).toBe("ann: still here");
  expect(await get(c, "/me")).toBe("ann\n");
});
