import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const pages = readdirSync(new URL("../docs/learn", import.meta.url));
const tutorials = pages.map((file) => file.replace(".md", ""));

// The applications have folders instead of single files.
const programs = tutorials.filter((name) => existsSync(new URL(`${name}.ts`, import.meta.url)));

test.each(programs)("the tutorial %s shows its program, letter for letter", (name) => {
  expect(read(`../docs/learn/${name}.md`)).toContain(`\`\`\`ts\n${read(`${name}.ts`)}\`\`\``);
});

test("each excerpt in the documentation stands in the example that it names", () => {
  const unindented = (code: string) => code.replaceAll(/^ +/gm, "");
  const excerpts = globSync("../docs/**/*.md", { cwd: import.meta.dirname }).flatMap((page) => [
    ...read(page).matchAll(/^\/\/ From examples\/(\S+)\n(.*?)^```$/gms),
  ]);
  expect(excerpts).not.toEqual([]);
  for (const [, file = "", code = ""] of excerpts)
    expect(unindented(read(file))).toContain(unindented(code));
});

test("the index lists all tutorials", () => {
  const list = read("../docs/README.md");
  expect(tutorials.filter((name) => !list.includes(`(learn/${name}.md)`))).toEqual([]);
});
