import { mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { localKey } from "./local-key.ts";

let home = "";

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "mosaik-home-"));
  vi.stubEnv("HOME", home);
  vi.stubEnv("USERPROFILE", home);
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(home, { recursive: true, force: true });
});

it("is the same for all programs of a user", async () => {
  const keys = await Promise.all(Array.from({ length: 20 }, () => localKey()));
  expect(keys[0]).toMatch(/^[0-9a-f]{64}$/);
  expect(new Set([...keys, await localKey()]).size).toBe(1);
  const folder = join(home, ".config", "mosaik");
  expect(await readdir(folder)).toEqual(["local-key"]);
});

// Windows has no modes. There the file inherits the access rights of the user's profile.
it.skipIf(process.platform === "win32")("cannot be read by other users", async () => {
  await localKey();
  expect((await stat(join(home, ".config", "mosaik", "local-key"))).mode & 0o077).toBe(0);
});

it("is missing where it cannot be stored", async () => {
  await writeFile(join(home, ".config"), "a file");
  expect(await localKey()).toBeUndefined();
});
