import { expect, it } from "vitest";
import { queueMemory } from "../config.ts";
import { QueueMemory, withPolicy } from "./shared-resources.ts";

const MiB = 1024 * 1024;
const clock = { monotonic: () => 0 } as ConstructorParameters<typeof QueueMemory>[0];

it("gives each queue as much as is free, and always a little", () => {
  const memory = new QueueMemory(clock, 100 * MiB);
  const first = { queuedBytes: 50 * MiB };
  const share = memory.add(first, { policy: "wait", maxItems: 10, maxBytes: 60 * MiB });
  const { lag } = share;
  const dropping = withPolicy(lag, "drop-oldest");
  expect(lag.maxBytes).toBe(60 * MiB);
  memory.count(queueMemory.measureBytes);
  expect(lag.maxBytes).toBe(50 * MiB);
  expect(dropping).toMatchObject({ policy: "drop-oldest", maxItems: 10, maxBytes: 50 * MiB });
  first.queuedBytes = 101 * MiB;
  memory.count(queueMemory.measureBytes);
  expect(lag.maxBytes).toBe(queueMemory.queueBytesMin);
  share[Symbol.dispose]();
  memory.count(queueMemory.measureBytes);
  expect(lag.maxBytes).toBe(60 * MiB);
});
