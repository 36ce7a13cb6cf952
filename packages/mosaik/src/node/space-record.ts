import { existsSync, renameSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { MosaikError } from "@mosaik/primitives";
import { unusable } from "@mosaik/primitives/internal/node";

/** A space, and the id of its group, which names its folder under `groups`. */
interface HeldSpace {
  readonly space: string;
  readonly group: string;
}

interface Content {
  readonly held: readonly HeldSpace[];
  readonly hasMetOtherSpace: boolean;
}

/** What the folder of a data node remembers of spaces, in the file `data.json`. */
export interface SpaceRecord {
  /** True if the node has stood in for every space, and has seen a data node of another space since. */
  readonly hasMetOtherSpace: boolean;
  metOtherSpace(): void;
  holds(held: HeldSpace): void;
}

/**
 * Reads the record of a folder that this process has locked.
 *
 * @param failed - called if a change cannot be written. A full disk must not keep the node from starting.
 * @throws `INVALID_CONFIG` if the folder has the files of a space that is not among `spaces`. A misspelt or forgotten
 * name would otherwise start an empty space, and leave the real one a data node short.
 */
export async function openSpaceRecord(
  dir: string,
  spaces: readonly string[],
  failed: (error: unknown) => void,
): Promise<SpaceRecord> {
  const file = join(dir, "data.json");
  let content: Content = { held: [], hasMetOtherSpace: false };
  let unserved: HeldSpace | undefined;
  try {
    if (existsSync(file)) content = JSON.parse(await readFile(file, "utf8"));
    unserved = content.held.find(
      ({ space, group }) => !spaces.includes(space) && existsSync(join(dir, "groups", group)),
    );
  } catch (cause) {
    throw unusable(file, cause);
  }
  if (unserved !== undefined) {
    const { space, group } = unserved;
    const message =
      `the folder ${dir} holds the space "${space}", but this node was started for ` +
      `${spaces.map((one) => `"${one}"`).join(", ")}. Its data is untouched: add "${space}" to \`space\` (--space). ` +
      `If this machine is to stop serving that space, move ${join(dir, "groups", group)} out of the folder`;
    throw new MosaikError("INVALID_CONFIG", message, { data: { space } });
  }
  // The writes are rare and small. They are synchronous, so that none overtakes another or outlives the folder's lock.
  const update = (changes: Partial<Content>): void => {
    content = { ...content, ...changes };
    try {
      writeFileSync(`${file}.new`, `${JSON.stringify(content)}\n`, { mode: 0o600, flush: true });
      renameSync(`${file}.new`, file);
    } catch (error) {
      failed(error);
    }
  };
  return {
    hasMetOtherSpace: content.hasMetOtherSpace,
    metOtherSpace: () => update({ hasMetOtherSpace: true }),
    holds: (added) => {
      if (content.held.some(({ group }) => group === added.group)) return;
      update({ held: [...content.held, added] });
    },
  };
}
