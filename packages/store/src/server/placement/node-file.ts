import type { LogStorage } from "@mosaik/groups";
import { type GroupId, isMosaikError, MosaikError } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import type { Directory } from "@mosaik/primitives/storage";
import * as v from "valibot";
import { recordsSchema, spaceSchema } from "./planner/reports.ts";

const folderName = "data-node";
const fileName = "spaces";

const schema = v.object({
  /** Its replicas, with the ids of their groups, which name their folders. A blank one has stored nothing yet. */
  held: v.array(v.object({ space: spaceSchema, group: v.string(), isBlank: v.boolean() })),
  /** The spaces that exist, so that this data node never helps to found a second instance of a space. */
  records: recordsSchema,
  /** True if it has stood in for every space, and has seen a data node of another space since. */
  hasMetOtherSpace: v.boolean(),
  /** True once it has been ready. Until then, it waits for all holders of its spaces. */
  hasBeenReady: v.boolean(),
});

/** What a data node on disk remembers across restarts, beside the logs of its spaces. */
export type DataNodeFile = v.InferOutput<typeof schema>;

/** The file of a new data node. */
export const blankFile: DataNodeFile = {
  held: [],
  records: [],
  hasMetOtherSpace: false,
  hasBeenReady: false,
};

/** Reads the file of a data node. @throws `STORAGE_FAILED` if it cannot be read or is damaged. */
export async function readNodeFile(storage: LogStorage): Promise<DataNodeFile> {
  const bytes = await inFolder(storage, async (folder) => {
    if (!(await folder.list()).includes(fileName)) return undefined;
    const file = await folder.open(fileName, "buffered");
    try {
      return await file.read(0, await file.size());
    } finally {
      await file.close();
    }
  });
  if (bytes === undefined) return blankFile;
  try {
    return v.parse(schema, JSON.parse(decodeUtf8(bytes)));
  } catch (cause) {
    const message = `the file groups/${folderName}/${fileName} of this data node is damaged. Its data is untouched: remove that file while the other data nodes are running, and start this one again`;
    throw new MosaikError("STORAGE_FAILED", message, { detail: "corrupt", cause });
  }
}

/** Replaces the file of a data node atomically and durably. @throws `STORAGE_FAILED` */
export function writeNodeFile(storage: LogStorage, content: DataNodeFile): Promise<void> {
  return inFolder(storage, async (folder) => {
    const next = `${fileName}.new`;
    await folder.remove(next);
    const file = await folder.open(next, "buffered");
    try {
      await file.write(0, encodeUtf8(`${JSON.stringify(content)}\n`), true);
      await file.sync();
    } finally {
      await file.close();
    }
    await folder.rename(next, fileName);
    await folder.sync();
  });
}

/**
 * Checks that a data node lists every space whose data it has. A misspelt or forgotten name would otherwise leave that
 * space one replica short.
 *
 * @throws `INVALID_CONFIG` if the storage has data of a space that is not among `spaces`.
 */
export async function checkHeldSpaces(
  storage: LogStorage,
  { held }: DataNodeFile,
  spaces: readonly string[],
): Promise<void> {
  for (const { space, group, isBlank } of held) {
    if (isBlank || spaces.includes(space)) continue;
    if (!(await storage.has?.(group as GroupId))) continue; // it was written from an id
    const message =
      `the folder of this data node holds the space "${space}", but the node was started for ` +
      `${spaces.map((one) => `"${one}"`).join(", ")}. Its data is untouched: add "${space}" to \`space\` (--space). ` +
      `If this machine is to stop serving that space, run \`mosaik data drain NODE\` first, or move groups/${group} out of the folder`;
    throw new MosaikError("INVALID_CONFIG", message, { data: { space } });
  }
}

async function inFolder<Value>(
  storage: LogStorage,
  act: (folder: Directory) => Promise<Value>,
): Promise<Value> {
  if (storage.openFolder === undefined)
    throw new TypeError("the durable storage of a data node needs the method `openFolder`");
  const folder = await storage.openFolder(folderName);
  try {
    return await act(folder);
  } catch (cause) {
    if (isMosaikError(cause)) throw cause;
    const message = `cannot use the file groups/${folderName}/${fileName} of this data node: ${cause}`;
    throw new MosaikError("STORAGE_FAILED", message, { detail: "io", cause });
  } finally {
    await folder.close();
  }
}
