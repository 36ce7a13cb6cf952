import { fileURLToPath } from "node:url";
import { afterEach, expect, test, vi } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

afterEach(killExamples);

test("the API accepts an order at once, and the report is written even if a worker is killed", async () => {
  const file = fileURLToPath(new URL("./http-api.ts", import.meta.url));
  const api = startExample(file, [], { PORT: "0" });
  const [, url = ""] = await api.said(/(http:\S+)\/reports\n/);
  const [, args = ""] = await api.said(/node api\.mts (.+)\n/);
  const post = (body: string) =>
    fetch(`${url}/reports`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
  expect((await post("no JSON")).status).toBe(400);
  expect((await fetch(`${url}/reports/none`)).status).toBe(404);
  const accepted = await post('{"month":"May"}');
  expect(accepted.status).toBe(202);
  const report = `${url}${(await accepted.json()).url}`;
  expect(await (await fetch(report)).json()).toEqual({ state: "waiting" });

  const first = startExample(file, args.split(" "));
  await first.said(/writing the report for May\n/);
  first.kill();
  startExample(file, args.split(" "));
  const finished = { state: "completed", result: "the report for May" };
  const state = async () => (await fetch(report)).json();
  await vi.waitFor(async () => expect(await state()).toEqual(finished), 150_000);
});
