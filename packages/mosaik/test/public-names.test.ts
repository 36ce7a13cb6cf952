import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import manifest from "../package.json" with { type: "json" };

const entries = Object.entries(manifest.exports).flatMap(([path, target]) =>
  typeof target === "string" || path === "./internal"
    ? []
    : [{ name: `mosaik${path.slice(1)}`, file: target["mosaik-source"] }],
);

/** The values and types that an entry exports. Entries consist of named re-exports and comments. */
function namesOf(file: string): string[] {
  const url = new URL(`../${file}`, import.meta.url);
  const code = readFileSync(url, "utf8").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
  const reexport = /export (?:type )?\{([^}]*)\} from "[^"]+";/g;
  expect(code.replaceAll(reexport, "").trim()).toBe("");
  return [...code.matchAll(reexport)].flatMap(
    ([, list = ""]) => list.match(/\w+(?=\s*(,|$))/g) ?? [],
  );
}

// The reports in `tooling/release/api` have the names themselves.
test.each(entries)("$name lists each of its exports by name", ({ file }) => {
  expect(namesOf(file)).not.toEqual([]);
});

test("mosaik/advanced repeats no name of the root", () => {
  const root = namesOf("src/index.ts");
  const advanced = namesOf("src/advanced.ts");
  expect(advanced.filter((name) => root.includes(name))).toEqual([]);
});

test.each(["jobs", "replay/event-log"])(
  "the root has every public name of the store's %s",
  (folder) => {
    const root = namesOf("src/index.ts");
    const names = namesOf(`../store/src/${folder}/index.ts`);
    expect(names.filter((name) => !root.includes(name))).toEqual([]);
  },
);

test("browsers get a substitute for everything that only Node.js has", async () => {
  const inBrowsers = await import("../src/browser.ts");
  expect(Object.keys(inBrowsers)).toEqual(Object.keys(await import("../src/nodejs/index.ts")));
  expect(() => inBrowsers.fileStorage()).toThrow("keep the durable members on servers");
});
