import { mkdir, open, rename, rm, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { isMosaikError, MosaikError } from "../../error.ts";
import { checkOptions, hideOptions, type OptionNames } from "../../options.ts";
import type { Directory } from "../directory.ts";
import { BlockingWrites } from "./blocking-writes.ts";
import { takeLock } from "./directory-lock.ts";
import { NodeDirectory, syncNames } from "./node-directory.ts";

/** Options of {@link openDirectory}. */
export interface OpenDirectoryOptions {
  /**
   * Whether small writes may block the event loop while the disk is fast. Such a write takes a few
   * tenths of a millisecond, which is less than handing it to another thread. If the disk becomes
   * slow, one write still blocks before that is noticed. Default: `false`.
   * @internal
   */
  readonly allowBlockingWrites?: boolean;
}

const optionNames: OptionNames<OpenDirectoryOptions> = { allowBlockingWrites: "boolean" };

/**
 * Opens or creates a directory, and locks it against other processes, including those in other
 * containers. The lock is released when you close the directory or the process ends.
 *
 * @throws `STORAGE_LOCKED` if the directory is already open.
 * @throws `STORAGE_FAILED` if it cannot be created, written or locked.
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { openDirectory } from "@mosaik/primitives/storage/node";
 *
 * const directory = await openDirectory(join(tmpdir(), "notes"));
 * const file = await directory.open("notes", "buffered");
 * await file.write(0, Uint8Array.of(1, 2, 3));
 * console.log(await file.size()); // 3
 * await file.close();
 * await directory.close();
 * ```
 */
export async function openDirectory(
  path: string,
  options: OpenDirectoryOptions = {},
): Promise<Directory> {
  checkOptions("openDirectory()", options, hideOptions(optionNames, ["allowBlockingWrites"]));
  const { allowBlockingWrites = false } = options;
  const at = resolve(path);
  try {
    const made = await makeDirectory(at);
    if (made !== undefined) await syncParents(at, dirname(made));
    return new NodeDirectory(at, await takeLock(at), new BlockingWrites(allowBlockingWrites));
  } catch (cause) {
    throw isMosaikError(cause, "STORAGE_LOCKED") ? cause : unusable(at, cause);
  }
}

/**
 * Creates a directory and its missing parents, and returns the topmost directory that it created.
 * Node's recursive `mkdir` would never return in places that allow no new directories, such as
 * `/proc`.
 */
async function makeDirectory(path: string): Promise<string | undefined> {
  if (await isDirectory(path)) return undefined;
  const parent = dirname(path);
  const top = parent === path ? undefined : await makeDirectory(parent);
  try {
    await mkdir(path, { mode: 0o700 });
  } catch (cause) {
    if (!(await isDirectory(path))) throw cause; // otherwise another process has created it
  }
  return top ?? path;
}

function isDirectory(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}

/** The error for a directory that cannot be opened: the cause, the path, and what to do. */
export function unusable(directory: string, cause: unknown): MosaikError {
  const { code, path = directory, message } = cause as NodeJS.ErrnoException; // read as unknown
  const user = process.getuid === undefined ? "" : ` as user ${process.getuid()}`;
  const other = "or choose another folder";
  const reasons: Readonly<Record<string, string>> = {
    EEXIST: `${path} is a file, not a folder; move the file away, ${other}`,
    ENOTDIR: `a part of the path is a file, not a folder; move the file away, ${other}`,
    EACCES: `${path} cannot be written${user}; change its owner or permissions, ${other}`,
    EPERM: `${path} cannot be written${user}; change its owner or permissions, ${other}`,
    EROFS: `the file system is read-only; mount it with write access, ${other}`,
    ENOSPC: `the disk is full; free some space, ${other}`,
    EDQUOT: `the disk quota is used up; free some space, ${other}`,
    ENOENT: `${path} cannot be created there; choose a folder on a local disk`,
    ERR_ACCESS_DENIED:
      "Node refuses fsync with --permission, and durable data needs it; run without --permission",
    ENOLCK: "its file system has no locks, as some network drives; choose a folder on a local disk",
  };
  const reason = reasons[code ?? ""] ?? `${message}; check the disk, ${other}`;
  return new MosaikError("STORAGE_FAILED", `cannot keep data in ${directory}: ${reason}`, {
    detail: "unusable",
    cause,
  });
}

/** Makes the names of new directories durable, up to the existing one. */
async function syncParents(path: string, top: string): Promise<void> {
  for (let at = dirname(path); ; at = dirname(at)) {
    await syncNames(at);
    if (at === top || at === dirname(at)) return;
  }
}

/**
 * Deletes a directory and its files, if it exists. After a crash, either all or none of the files
 * are still under the directory's name.
 *
 * @throws `STORAGE_LOCKED` if the directory is open.
 */
export async function deleteDirectory(path: string): Promise<void> {
  const at = resolve(path);
  try {
    await (await open(at)).close();
  } catch (cause) {
    if (isMissing(cause)) return;
    throw cause;
  }
  const gone = `${at}.gone`;
  await renameClosed(at, gone);
  await rm(gone, { recursive: true, force: true });
}

/**
 * Renames a directory to `<path>.<label>`, and resolves with the new path. **An earlier archive
 * with that name is deleted**, so that archives cannot fill the disk.
 *
 * @throws `STORAGE_LOCKED` if the directory is open.
 */
export async function archiveDirectory(path: string, label: string): Promise<string> {
  const at = resolve(path);
  const archive = `${at}.${label}`;
  await renameClosed(at, archive);
  return archive;
}

/** Renames a directory that is not open, and deletes what had the new name. @throws `STORAGE_LOCKED` */
async function renameClosed(path: string, newPath: string): Promise<void> {
  const release = await takeLock(path);
  try {
    await rm(newPath, { recursive: true, force: true });
    if (process.platform === "win32") release(); // it renames no directory that has an open file
    await rename(path, newPath);
    await syncNames(dirname(path));
  } finally {
    release();
  }
}

function isMissing(cause: unknown): boolean {
  return typeof cause === "object" && cause !== null && "code" in cause && cause.code === "ENOENT";
}
