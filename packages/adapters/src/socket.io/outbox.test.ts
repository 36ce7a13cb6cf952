import { expect, test } from "vitest";
import { delayedBytesMax } from "./config.ts";
import { FrameOutbox } from "./outbox.ts";

test("messages wait behind a delayed one, in order, until it is due or they take too many bytes", async () => {
  let overflows = 0;
  const outbox = new FrameOutbox(() => overflows++);
  const sent: number[] = [];
  const due = Promise.resolve();
  outbox.add(1, () => sent.push(1));
  outbox.add(1, () => sent.push(2), due);
  outbox.add(1, () => sent.push(3));
  outbox.add(1, () => sent.push(4), new Promise(() => {}));
  expect(sent).toEqual([1]);
  await due;
  expect(sent).toEqual([1, 2, 3]);
  outbox.add(delayedBytesMax, () => sent.push(5));
  expect(sent).toEqual([1, 2, 3, 4, 5]);
  expect(overflows).toBe(1);
});
