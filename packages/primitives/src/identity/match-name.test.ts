import { expect, test } from "vitest";
import { matchName } from "./match-name.ts";

const db = { name: "db", id: "3fa9c2e0".padEnd(64, "0") };
const web = { name: "web-1", id: "db17".padEnd(64, "0") };
const namesake = { name: db.id, id: "77".padEnd(64, "0") };
const lookalike = { name: "db17", id: "88".padEnd(64, "0") };

test.each([
  ["web-1", [web]],
  ["web", []],
  ["", []],
  ["…", []],
  ["3fa9c2e0", [db]],
  ["3FA9C2E0…", [db]],
  ["#3fa9c2e0~", [db]],
  ["db", [db]],
  ["db17", [web, lookalike]],
  [db.id, [db]],
])("the text %j means %j", (text, meant) => {
  expect(matchName([db, web, namesake, lookalike], text, (thing) => thing)).toEqual(meant);
});
