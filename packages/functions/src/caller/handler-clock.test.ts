import { expect, it } from "vitest";
import { HandlerClock } from "./handler-clock.ts";

it("the reading that was delayed least counts, less what the clocks may have drifted since", () => {
  const clock = new HandlerClock(); // the handler's clock is 5,000 ms ahead
  clock.read(5_000, 300, 0);
  expect(clock.translate(1_000, 300)).toBe(5_700);
  clock.read(5_400, 401, 399);
  expect(clock.translate(1_000, 401)).toBe(5_999);
  clock.read(5_500, 10_401, 499);
  expect(clock.translate(20_000, 10_401)).toBe(24_997);
});

it("earlier readings are forgotten when the handler's clock has stood still", () => {
  const clock = new HandlerClock();
  clock.read(5_000, 1, 0);
  clock.read(5_100, 3_001, 3_000);
  expect(clock.translate(4_000, 3_001)).toBe(6_099);
});
