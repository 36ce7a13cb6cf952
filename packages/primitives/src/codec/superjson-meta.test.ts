import { expect, it } from "vitest";
import { missesPerEntry, RecentMeta } from "./superjson-meta.ts";

it("a frequent meta is kept among others that never repeat", () => {
  const recent = new RecentMeta();
  const frequent = () => recent.parse('{"values":["Date"],"v":1}', 100);
  for (let count = 0; count < missesPerEntry; count++) {
    recent.parse(`{"v":${count}}`, 100);
    frequent();
  }
  expect(frequent()).toBe(frequent());
});
