import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  authorization,
  log,
  need,
  run,
  startGateway,
  stopGateway,
  url,
} from "./gateway-process.ts";

beforeAll(startGateway);
afterAll(stopGateway);

test("schemathesis finds no difference between the gateway and its OpenAPI document", async (context) => {
  need(context, "schemathesis");
  const output = await run(
    "schemathesis",
    `--config-file=${join(import.meta.dirname, "schemathesis.toml")}`,
    "run",
    `${url}/openapi.json`,
    `--header=Authorization: ${authorization}`,
  );
  expect(output).toMatch(/Tested: 17\b/);
  expect(log).not.toContain("a request has failed");
});
