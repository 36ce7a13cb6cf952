import { readFile, rename, writeFile } from "node:fs/promises";
import type { AddressBook } from "@mosaik/discovery";

/**
 * An {@link AddressBook} in a JSON file, which is replaced as a whole. A damaged file counts as
 * empty.
 */
export function addressFile(path: string): AddressBook {
  return {
    load: async () => {
      const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
        if (error.code === "ENOENT") return "[]";
        throw error;
      });
      return parsePeers(text);
    },
    save: async (peers) => {
      await writeFile(`${path}.new`, `${JSON.stringify(peers, undefined, 2)}\n`, { mode: 0o600 });
      await rename(`${path}.new`, path);
    },
  };
}

function parsePeers(text: string): readonly (readonly string[])[] {
  try {
    const value: unknown = JSON.parse(text);
    return Array.isArray(value) ? value.filter(isAddressList) : [];
  } catch {
    return []; // The address book only saves time: the node still has its seeds.
  }
}

function isAddressList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((address) => typeof address === "string");
}
