import { World } from "@mosaik/testing";
import { expect, test, vi } from "vitest";
import { SendScheduler } from "./send-scheduler.ts";

/** A scheduled channel whose peer never sends a receipt. */
function create() {
  const pieces: { bytes: Uint8Array; sent: (() => void) | undefined }[] = [];
  const scheduler = new SendScheduler(new World({ seed: 1 }).clock(), { mark() {}, received() {} });
  const end = vi.fn();
  const channel = scheduler.schedule({
    protocol: "test",
    full: false,
    write: (bytes, sent) => pieces.push({ bytes, sent }) > 0,
    listen() {},
    end,
    abort() {},
  });
  const written = () => pieces.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
  return { scheduler, channel, pieces, written, end };
}

const nextTurn = () => new Promise((resolve) => setTimeout(resolve));

test("a write is not reported as sent while any of its pieces is still being read", async () => {
  const { channel, pieces } = create();
  const sent = vi.fn();
  channel.write(new Uint8Array(10_000), sent);
  await nextTurn();
  expect(pieces).toHaveLength(3);
  for (const piece of pieces.toReversed()) {
    expect(sent).not.toHaveBeenCalled();
    piece.sent?.();
  }
  expect(sent).toHaveBeenCalledOnce();
});

test("no piece is larger than a frame of the multiplexer, even if the window has room for it", async () => {
  const { scheduler, channel, pieces } = create();
  vi.spyOn(scheduler.window, "segmentBytes", "get").mockReturnValue(1_024 * 1_024);
  channel.write(new Uint8Array(600 * 1_024));
  await nextTurn();
  expect(pieces.map(({ bytes }) => bytes.length / 1_024)).toEqual([256, 256, 88]);
});

test("a channel that ends keeps to the window until its connection ends, and then sends the rest at once", async () => {
  const { scheduler, channel, written, end } = create();
  channel.write(new Uint8Array(100_000));
  channel.end();
  await nextTurn();
  expect(written()).toBe(16 * 1024);
  expect(end).not.toHaveBeenCalled();
  scheduler.release();
  expect(written()).toBe(100_000);
  expect(end).toHaveBeenCalledOnce();
});
