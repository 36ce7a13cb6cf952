import { expect, test } from "vitest";
import { CheckFailed, Checks } from "./checks.ts";

const { signal } = new AbortController();

test("a check passes when its condition comes to hold, even after its target", async () => {
  const checks = new Checks({ tell: () => {}, signal });
  let looks = 0;
  await checks.until("twice", 0, () => ({ ok: ++looks === 2, detail: `look ${looks}` }));
  expect(checks.results).toMatchObject([{ name: "twice", ok: true, detail: "look 2" }]);
});

test("a check that does not hold in time fails with what it saw", async () => {
  const checks = new Checks({ tell: () => {}, signal, timeoutMs: 0 });
  const never = checks.until("never", 0, () => ({ ok: false, detail: "3 of 4" }));
  await expect(never).rejects.toBeInstanceOf(CheckFailed);
  expect(checks.results).toMatchObject([{ name: "never", ok: false, detail: "3 of 4" }]);
});

test("an interrupted check ends with the reason, and has no outcome", async () => {
  const checks = new Checks({ tell: () => {}, signal: AbortSignal.abort("enough") });
  await expect(checks.until("any", 0, () => ({ ok: true, detail: "" }))).rejects.toBe("enough");
  expect(checks.results).toEqual([]);
});
