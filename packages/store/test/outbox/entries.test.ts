import { expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, defineSignal } from "../../src/jobs/index.ts";
import { queueFormats } from "../../src/jobs/queue/job-format.ts";
import { decodeOutboxEntry, prepareSignal } from "../../src/outbox/entries.ts";

const Bills = defineQueue("bills", { schema: z.string() });
const Paid = defineSignal("paid", { schema: z.string() });

it.each([
  ["name", { name: "mosaik/locks" }, /are reserved/],
  ["space", { space: "no space" }, /"no space"/],
  ["setting", { bounds: { "limit.entries": 1 } }, /settings that its queue or log cannot have/],
])("an entry with a forged %s is refused", (_, fields, reason) => {
  // Whoever can write to the table can store an entry that no definition would produce.
  const forged = { ...Bills, ...fields };
  queueFormats.set(forged, queueFormats.get(Bills) ?? expect.unreachable());
  const { bytes } = prepareSignal(forged, "7", Paid, "cash", undefined);
  expect(decodeOutboxEntry(bytes, 0)).toEqual({ ok: false, error: expect.stringMatching(reason) });
});

it("an entry in a later format is refused and left as it is", () => {
  const { bytes } = prepareSignal(Bills, "7", Paid, "cash", undefined);
  expect(decodeOutboxEntry(bytes, 0).ok).toBe(true);
  const later = bytes.with(0, 2);
  expect(decodeOutboxEntry(later, 0)).toEqual({
    ok: false,
    error: expect.stringContaining("by a newer release than the relay's"),
  });
  expect(later).toEqual(bytes.with(0, 2));
});
