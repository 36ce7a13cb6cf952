import { expect, test } from "vitest";
import { isSelected } from "../src/output/peer-label.ts";
import { invoke } from "./invoke.ts";

test.each([
  "streams pub trading::orders 1",
  "streams sub trading::orders",
  "functions call trading::balance --all",
  "functions call trading::balance --peer bank",
])("`%s` is refused, because it could reach an outsider", async (command) => {
  const { err } = await invoke(command.split(" "));
  expect(err).toContain("is in a zone");
});

test("a full id does not select a peer that has taken it as its name", () => {
  const peer = "a".repeat(64);
  const tags = new Set([`name=${peer}`]);
  expect(isSelected({ peer, tags }, { peer })).toBe(true);
  expect(isSelected({ peer: "b".repeat(64), tags }, { peer })).toBe(false);
});
