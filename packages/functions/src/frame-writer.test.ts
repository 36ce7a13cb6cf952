import { expect, it } from "vitest";
import { frameMemoryBytes } from "./config.ts";
import { FrameWriter } from "./frame-writer.ts";
import { encodeCallFrame } from "./frames.ts";
import { readCallFrames } from "./wire.ts";

const frame = (call: number) => ({ kind: "cancel", call }) as const;
const frameBytes = encodeCallFrame(frame(1)).byteLength;

/** The numbers of the calls whose frames were written together. */
function callsIn(frames: Uint8Array): number[] {
  const calls: number[] = [];
  const count = frames.byteLength / frameBytes;
  readCallFrames(frames, count, ({ call }) => calls.push(call) > 0);
  return calls;
}

/** A writer to a link with room for so many writes, and what was written. */
function writerOf(room: number) {
  const writes: number[][] = [];
  const ends: (() => void)[] = [];
  const link = {
    room,
    get full() {
      return this.room === 0;
    },
    sendData(frames: Uint8Array) {
      writes.push(callsIn(frames));
      this.room--;
      return !this.full;
    },
  };
  const writer = new FrameWriter(link, { soon: (run) => void ends.push(run) });
  const push = (call: number, calls = 1) => writer.push(frame(call), calls);
  const endTurn = () => {
    for (const run of ends.splice(0)) run();
  };
  return { writer, link, writes, push, endTurn };
}

it("frames wait in order while the link is full, and those taken back are never sent", () => {
  const { writer, link, writes, push } = writerOf(1);
  const numbers = [1, 2, 3, 4].map((call) => push(call));
  expect(writes).toEqual([[1]]);
  expect(numbers.map((number) => writer.isWritten(number))).toEqual([true, false, false, false]);
  expect(numbers.slice(0, 2).map((number) => writer.retract(number))).toEqual([false, true]);
  expect(writer.waitingBytes).toBe(2 * frameBytes);
  link.room = 5;
  writer.drain();
  push(5);
  expect(writes).toEqual([[1], [3, 4], [5]]);
  expect(writer.waitingBytes).toBe(0);
});

it("frames of a busy link are sent together at the end of the turn, others at once", () => {
  const { writes, push, endTurn } = writerOf(9);
  push(1);
  for (const call of [2, 3, 4]) push(call, 64);
  expect(writes).toEqual([[1]]);
  endTurn();
  expect(writes).toEqual([[1], [2, 3, 4]]);
});

it("frames keep their content when there are more than the memory for small frames holds", () => {
  const { writes, push, endTurn } = writerOf(9);
  const calls = Array.from({ length: (2 * frameMemoryBytes) / frameBytes }, (_, call) => call);
  for (const call of calls) push(call, 64);
  endTurn();
  expect(writes.flat()).toEqual(calls);
});

it("the memory of a large frame is reused only after the link has written it", () => {
  const writes: { frames: Uint8Array; sent: (() => void) | undefined }[] = [];
  const sendData = (frames: Uint8Array, sent?: () => void) => writes.push({ frames, sent }) > 0;
  const writer = new FrameWriter({ full: false, sendData }, { soon: () => {} });
  const push = (fill: number) =>
    writer.push({ kind: "answer", call: 1, value: new Uint8Array(65_536).fill(fill) }, 1);
  push(1);
  push(2);
  expect(writes.map(({ frames }) => frames.at(-1))).toEqual([1, 2]);
  writes[0]?.sent?.();
  push(3);
  expect(writes[2]?.frames.buffer === writes[0]?.frames.buffer).toBe(true);
  expect(writes.slice(1).map(({ frames }) => frames.at(-1))).toEqual([2, 3]);
});
