import { expect, test } from "vitest";
import { selectPeers } from "../src/network/names.ts";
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
  expect(selectPeers([], { peer })({ peer, tags })).toBe(true);
  expect(selectPeers([], { peer })({ peer: "b".repeat(64), tags })).toBe(false);
});
