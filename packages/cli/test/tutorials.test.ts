import { existsSync, globSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { expect, test } from "vitest";
import { invoke } from "./invoke.ts";
import { partsOf } from "./tutorial-parts.ts";

const root = resolve(import.meta.dirname, "../../..");
const manifest: { dependencies: Record<string, string> } = JSON.parse(
  readFileSync(join(root, "examples/package.json"), "utf8"),
);

/** The tutorials of the site, with what their first line says: the file, and the packages that it needs. */
const tutorials = globSync("examples/*.ts", { cwd: root })
  .map((path) => basename(path, ".ts"))
  .filter((name) => existsSync(join(root, "docs/learn", `${name}.md`)))
  .sort()
  .map((name) => {
    const program = readFileSync(join(root, "examples", `${name}.ts`), "utf8");
    const [, file = "", needed = ""] = /^\/\/ (\S+) — npm install (.+)\n/.exec(program) ?? [];
    const others = needed.split(" ").filter((one) => one !== "mosaik");
    const dependencies = others.map((one) => [one, `^${manifest.dependencies[one]}`]);
    const parts = partsOf(name, program);
    return [name, { file, dependencies: Object.fromEntries(dependencies), ...parts }];
  });

test("the templates are the tutorials of the site (vitest -u writes them)", async () => {
  const text = `${JSON.stringify(Object.fromEntries(tutorials), undefined, 2)}\n`;
  await expect(text).toMatchFileSnapshot("../src/commands/init/tutorials.json");
});

test("init creates a tutorial with what its containers need", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-init-"));
  const { exitCode, out } = await invoke(["init", "chat", "--template", "chat", "--json"], { cwd });
  expect(exitCode).toBe(0);
  expect(JSON.parse(out)).toMatchObject({
    files: [
      "package.json",
      "tsconfig.json",
      ".gitignore",
      "definitions.test.ts",
      "definitions.ts",
      "chat.mts",
      ".dockerignore",
      "Dockerfile",
      "compose.yaml",
    ],
    next: ["cd chat", "npm install", "node chat.mts"],
  });
  const compose = readFileSync(join(cwd, "chat", "compose.yaml"), "utf8");
  expect(compose).toContain("docker compose exec first node chat.mts");
});
