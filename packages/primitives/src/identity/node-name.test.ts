import { expect, test } from "vitest";
import { nodeName, processTag } from "./node-name.ts";

test.each([
  ["/app/src/api.ts", "web-1.example.com", "api@web-1"],
  ["/srv/shop/dist/index.mjs", "10.0.0.2", "shop@10.0.0.2"],
  ["/app/node_modules/.bin/mosaik", "db-1", "mosaik@db-1"],
  ["C:\\shop\\my worker.js", "PC", "my-worker@PC"],
  ["", "", "node@unknown"],
])("%s on %s is called %s", (script, host, name) => {
  expect(nodeName([processTag({ script, host })], "3fa9c2e0")).toBe(`${name}/3fa9`);
});

test("a given name wins, and a node without either tag has none", () => {
  expect(nodeName(["process=api@web-1", "name=db-1"], "3fa9c2e0")).toBe("db-1");
  expect(nodeName(["api", "name="], "3fa9c2e0")).toBeUndefined();
});

test("a given name keeps all that fits into its tag", () => {
  const name = "n".repeat(123);
  expect(nodeName([`name=${name}`], "3fa9c2e0")).toBe(name);
});
