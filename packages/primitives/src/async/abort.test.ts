import { expect, test } from "vitest";
import { abortable, onAbort } from "./cleanup.ts";

test("the promise's own outcome counts where it comes first", async () => {
  const abort = new AbortController();
  await expect(abortable(Promise.resolve(1), abort.signal)).resolves.toBe(1);
  await expect(abortable(Promise.reject(new Error("no")), abort.signal)).rejects.toThrow("no");
  await expect(abortable(Promise.resolve(2), undefined)).resolves.toBe(2);
});

test("an abort rejects with the signal's reason, and cancels once", async () => {
  const abort = new AbortController();
  let cancelled = 0;
  const waiting = abortable(new Promise(() => {}), abort.signal, () => (cancelled += 1));
  abort.abort(new Error("enough"));
  await expect(waiting).rejects.toThrow("enough");
  expect(cancelled).toBe(1);
  await expect(abortable(new Promise(() => {}), abort.signal)).rejects.toThrow("enough");
});

test("no listener stays on a signal after the outcome", async () => {
  const abort = new AbortController();
  let cancelled = 0;
  await abortable(Promise.resolve(1), abort.signal, () => (cancelled += 1));
  onAbort(abort.signal, () => (cancelled += 1))[Symbol.dispose]();
  abort.abort();
  expect(cancelled).toBe(0);
});
