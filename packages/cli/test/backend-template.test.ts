import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { version as mosaikVersion } from "mosaik/internal";
import { expect, onTestFinished, test } from "vitest";
import { version } from "../src/version.ts";
import { invoke } from "./invoke.ts";

const sources = resolve(import.meta.dirname, "../../../tooling/templates/backend");

test("the command has the files of tooling/templates/backend (vitest -u copies them)", async () => {
  const listing = ["ls-files", "--cached", "--others", "--exclude-standard"];
  const stdout = execFileSync("git", listing, { cwd: sources, encoding: "utf8" });
  const paths = stdout.trim().split("\n").sort();
  const files = paths.map((path) => [path, readFileSync(join(sources, path), "utf8")]);
  const text = `${JSON.stringify(Object.fromEntries(files), undefined, 2)}\n`;
  await expect(text).toMatchFileSnapshot("../src/commands/init/backend.json");
});

test("init names the project after its folder, and makes it depend on this release", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-init-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const { exitCode } = await invoke(["init", "My Shop", "--template", "backend"], { cwd });
  expect(exitCode).toBe(0);
  expect(JSON.parse(readFileSync(join(cwd, "My Shop", "package.json"), "utf8"))).toMatchObject({
    name: "my-shop",
    version: "0.0.0", // `npm sbom` refuses a project without one
    dependencies: { mosaik: `^${mosaikVersion}`, "@mosaik/cli": `^${version}` },
  });
});
