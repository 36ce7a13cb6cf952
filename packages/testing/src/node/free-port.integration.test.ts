import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { freePort } from "./free-port.ts";

// Among 800 ports that are merely drawn at random, about 26 occur twice.
test("no port is given out twice, in one process or in two, although nothing listens on them", async () => {
  const ports: number[] = [];
  while (ports.length < 400) ports.push(await freePort());
  const program = `
    import { freePort } from ${JSON.stringify(new URL("free-port.ts", import.meta.url))};
    for (let count = 0; count < 400; count++) console.log(String(await freePort()));`;
  const flags = ["--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  ports.push(...stdout.trim().split("\n").map(Number));
  expect(new Set(ports).size).toBe(800);
});
