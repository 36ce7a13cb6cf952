import { expect, it } from "vitest";
import { ReadIndexQueue } from "./leader-client.ts";

it("queries that follow from answers share a request with those that waited", () => {
  const soon: (() => void)[] = [];
  const asked: ((index: number) => void)[] = [];
  const clock = {
    now: () => 0,
    monotonic: () => 0,
    after: () => ({ cancel: () => {} }),
    soon: (run: () => void) => void soon.push(run),
    load: <Module>(importing: Promise<Module>) => importing,
  };
  const turn = (): void => {
    for (const run of soon.splice(0)) run();
  };
  const queue = new ReadIndexQueue({ clock, timeoutMs: 1_000, retryMs: 100 });
  queue.connect({
    position: () => 1,
    isOpen: () => true,
    ask: (answered) => void asked.push((index) => answered(index)),
  });
  let ready = 0;
  const read = (then?: () => void): void => {
    const done = (): void => {
      ready++;
      then?.();
    };
    queue.read(done, (error) => expect.unreachable(String(error)));
  };
  read(read);
  turn();
  read(); // waits, as the first one has no answer yet
  turn();
  expect(asked).toHaveLength(1);
  asked[0]?.(1);
  turn();
  expect(asked).toHaveLength(2);
  asked[1]?.(1);
  expect(ready).toBe(3);
});
