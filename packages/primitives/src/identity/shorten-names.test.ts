import { expect, test } from "vitest";
import { shortenNames } from "./shorten-names.ts";

const host = "gke-production-europe-west4-default-pool";

test("a name that fits stays, and a long one keeps its start and its end", () => {
  expect(Object.fromEntries(shortenNames(["db-1", `${host}-a1`, `${host}-a2`], 12))).toEqual({
    "db-1": "db-1",
    [`${host}-a1`]: "gke-p…ool-a1",
    [`${host}-a2`]: "gke-p…ool-a2",
  });
});

test("names that differ only in their middle show that part", () => {
  const shortened = shortenNames([`${host}-17.${host}`, `${host}-42.${host}`], 14);
  expect([...shortened.values()]).toEqual(["gke-…ool-17.g…", "gke-…ool-42.g…"]);
});

test.each([4, 5, 8, 20, 62])("different names stay different in %i characters", (lengthMax) => {
  const places = [0, 1, 20, 31, 40, 61, 62];
  const names = places.flatMap((at) =>
    ["b", "c", "🙂"].map((letter) => "a".repeat(at) + letter + "a".repeat(62 - at)),
  );
  names.push("a…aa");
  const shortened = shortenNames(names, lengthMax);
  expect(new Set(shortened.values()).size).toBe(names.length);
  for (const short of shortened.values()) expect([...short].length).toBeLessThanOrEqual(lengthMax);
  expect(shortenNames(names.toReversed(), lengthMax)).toEqual(shortened);
});
