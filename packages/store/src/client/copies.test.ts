import { expect, test } from "vitest";
import { KeyspaceClient } from "./client.ts";
import { Attempt } from "./transaction/attempt.ts";
import { DraftTable } from "./transaction/draft-table.ts";

// After a hot reload, a collection's handle comes from another copy of this package than its node.
test.for([
  { name: "KeyspaceClient", type: KeyspaceClient, file: "./client.ts" },
  { name: "Attempt", type: Attempt, file: "./transaction/attempt.ts" },
  { name: "DraftTable", type: DraftTable, file: "./transaction/draft-table.ts" },
])("a second copy of $name recognises the objects of the first", async ({ name, type, file }) => {
  const path = `${file}?copy`; // Vite rewrites a template inside `new URL()` for browsers.
  const { [name]: copy } = await import(new URL(path, import.meta.url).href);
  expect(copy).not.toBe(type);
  expect(Object.create(type.prototype) instanceof copy).toBe(true);
  expect({} instanceof copy).toBe(false);
});
