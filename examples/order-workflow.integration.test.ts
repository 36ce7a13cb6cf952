import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./order-workflow.ts", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "mosaik-orders-"));

afterEach(() => {
  killExamples();
  rmSync(folder, { recursive: true, force: true });
});

test("orders are charged once, and shipped or refunded, though the shop is killed twice", async () => {
  const first = startExample(file, [], {}, folder);
  first.type("order lamp");
  first.type("order sofa");
  const [, lamp] = await first.said(/lamp: charged, receipt (\d+)\n/);
  const [, sofa] = await first.said(/sofa: charged, receipt (\d+)\n/);
  await Promise.all([first.said(/"approve lamp"/), first.said(/"approve sofa"/)]);
  first.kill();
  await first.ended;

  const second = startExample(file, [], {}, folder);
  second.type("approve lamp");
  await second.said(/lamp: shipping/);
  second.kill();
  await second.ended;

  const third = startExample(file, [], {}, folder);
  third.type("reject sofa");
  expect((await third.said(/sofa: refunded, receipt (\d+)\n/))[1]).toBe(sofa);
  expect((await third.said(/lamp: shipped, receipt (\d+)\n/))[1]).toBe(lamp);
  const afterKills = second.output() + third.output();
  expect(afterKills).not.toMatch(/charged|lamp: refunded|sofa: ship/);
  expect(afterKills.match(/lamp: shipping/g)).toHaveLength(2);
});
