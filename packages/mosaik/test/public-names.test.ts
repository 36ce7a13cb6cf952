import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import manifest from "../package.json" with { type: "json" };

const entries = Object.entries(manifest.exports).flatMap(([path, target]) =>
  typeof target === "string" || path === "./internal"
    ? []
    : [{ name: `mosaik${path.slice(1)}`, file: target["mosaik-source"] }],
);

/** The values and types that an entry exports. Entries consist of named re-exports and comments. */
async function namesOf(file: string): Promise<{ values: string[]; types: string[] }> {
  const url = new URL(`../${file}`, import.meta.url);
  const code = readFileSync(url, "utf8").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
  const reexport = /export (?:type )?\{([^}]*)\} from "[^"]+";/g;
  expect(code.replaceAll(reexport, "").trim()).toBe("");
  const names = [...code.matchAll(reexport)].flatMap(
    ([, list = ""]) => list.match(/\w+(?=\s*(,|$))/g) ?? [],
  );
  const values = Object.keys(await import(url.href)).sort();
  return { values, types: names.filter((name) => !values.includes(name)).sort() };
}

// A release freezes these names. If you change them on purpose, update the list with `vitest -u`.
test("each entry exports exactly the names of its list", async () => {
  const sections = [];
  for (const { name, file } of entries) {
    const { values, types } = await namesOf(file);
    const lines = [...values, ...types.map((type) => `type ${type}`)];
    sections.push(`${name}\n${lines.map((line) => `  ${line}\n`).join("")}`);
  }
  await expect(sections.join("\n")).toMatchFileSnapshot("public-names.txt");
});

test("mosaik/advanced repeats no name of the root", async () => {
  const root = Object.values(await namesOf("src/index.ts")).flat();
  const advanced = Object.values(await namesOf("src/advanced.ts")).flat();
  expect(advanced.filter((name) => root.includes(name))).toEqual([]);
});

test.each(["jobs", "event-log"])(
  "the root has every public name of @mosaik/store/%s",
  async (entry) => {
    const root = Object.values(await namesOf("src/index.ts")).flat();
    const names = Object.values(await namesOf(`../store/src/work/${entry}/index.ts`)).flat();
    expect(names.filter((name) => !root.includes(name))).toEqual([]);
  },
);

test("browsers get a substitute for everything that only Node.js has", async () => {
  const inBrowsers = await import("../src/browser.ts");
  expect(Object.keys(inBrowsers)).toEqual(Object.keys(await import("../src/node/index.ts")));
  expect(() => inBrowsers.fileStorage()).toThrow("keep the durable members on servers");
});
