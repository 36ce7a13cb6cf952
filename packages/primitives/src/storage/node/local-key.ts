import { randomBytes } from "node:crypto";
import { link, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";

/**
 * Resolves with the key that all of this user's programs share on this machine, and creates it on
 * first use. The key is 64 hexadecimal digits in `~/.config/mosaik/local-key`, which other users
 * cannot read. Resolves to `undefined` if the key cannot be stored, as in a container without a
 * writable home directory.
 */
export async function localKey(): Promise<string | undefined> {
  try {
    const folder = join(homedir(), ".config", "mosaik"); // It throws for a user without a home.
    const path = join(folder, "local-key");
    const read = async (): Promise<string> => (await readFile(path, "utf8")).trim();
    return await read().catch(async () => {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await create(path);
      return read();
    });
  } catch {
    return undefined;
  }
}

/** Creates the file whole, unless another program has done so meanwhile. */
async function create(path: string): Promise<void> {
  const key = randomBytes(32).toString("hex");
  const draft = `${path}.${key.slice(0, 8)}`;
  await writeFile(draft, `${key}\n`, { mode: 0o600 });
  await link(draft, path).catch(() => {}); // it exists by now
  await rm(draft);
}
