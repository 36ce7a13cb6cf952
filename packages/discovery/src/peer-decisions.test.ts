import { expect, it } from "vitest";
import { testEntry, testPeer } from "../test/entries.ts";
import { allRules } from "./peer-decisions.ts";

it("a rule that throws leaves no rejection of an earlier rule unhandled", async () => {
  let isHandled = false;
  const pending: PromiseLike<boolean> = {
    // biome-ignore lint/suspicious/noThenProperty: it notes whether anybody handles its rejection
    then(resolved, rejected) {
      isHandled = rejected !== undefined;
      return Promise.resolve(true).then(resolved, rejected);
    },
  };
  const broken = (): never => {
    throw new Error("broken");
  };
  const rule = allRules(() => pending, broken);
  const peer = { ...testEntry({ peer: testPeer(0) }), rttMs: 0 };
  await expect(rule?.(peer, 0)).rejects.toThrow("broken");
  expect(await allRules(rule, () => false)?.(peer, 0)).toBe(false);
  expect(isHandled).toBe(true);
});

it("combined rules refuse a peer if one says no, although another says yes", async () => {
  const peer = { ...testEntry({ peer: testPeer(0) }), rttMs: 0 };
  const [yes, no] = [() => true, () => false];
  expect(await allRules(yes, no)?.(peer, 0)).toBe(false);
  expect(await allRules(no, yes)?.(peer, 0)).toBe(false);
  expect(allRules(yes, no)?.parts).toEqual([yes, no]);
});
