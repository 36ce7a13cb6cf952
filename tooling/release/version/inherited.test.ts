import { expect, test } from "vitest";
import { publishedPackages } from "../src/workspace.ts";
import { type Changeset, inheritedChangesets } from "./inherited.ts";

const packages = await publishedPackages();

/** Returns the bump that each package inherits, when all of our packages are at one version. */
function inheritedAt(version: string, ...releases: Changeset["releases"]): Record<string, string> {
  const atVersion = new Map([...packages].map(([name, one]) => [name, { ...one, version }]));
  const inherited = inheritedChangesets(atVersion, [{ summary: "A change.", releases }]);
  const bumps = [...inherited.values()].flatMap((changeset) => changeset.releases);
  return Object.fromEntries(bumps.map(({ name, type }) => [name, type]));
}

test.each([
  { version: "0.1.0", type: "patch", above: "patch" },
  { version: "0.1.0", type: "minor", above: "minor" },
  { version: "1.2.0", type: "minor", above: "patch" },
  { version: "1.2.0", type: "major", above: "major" },
] as const)(
  "a $type change at $version is a $above change of every dependent, through peers too",
  ({ version, type, above }) => {
    expect(inheritedAt(version, { name: "@mosaik/groups", type })).toEqual({
      "@mosaik/store": above,
      "@mosaik/adapters": above,
      "@mosaik/cli": above,
      mosaik: above,
    });
  },
);

test("a package with a patch of its own inherits a breaking change, but no second patch", () => {
  const own = { name: "@mosaik/store", type: "patch" } as const;
  const after = (type: "minor" | "patch") =>
    inheritedAt("0.1.0", own, { name: "@mosaik/groups", type })["@mosaik/store"];
  expect(after("minor")).toBe("minor");
  expect(after("patch")).toBeUndefined();
});

test("a changeset that releases nothing is not inherited", () => {
  expect(inheritedAt("0.1.0", { name: "@mosaik/groups", type: "none" })).toEqual({});
});
