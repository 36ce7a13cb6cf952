import { pnpm, run } from "./run.ts";
import { root } from "./workspace.ts";

/** A package as it would be published. */
export interface Tarball {
  readonly name: string;
  readonly file: string;
  /** The paths of its files, without the leading `package/`. */
  readonly paths: readonly string[];
  /** The text of its package.json. */
  readonly manifest: string;
}

interface Packed {
  readonly name: string;
  readonly filename: string;
}

/**
 * Packs built packages into a folder. By default, it packs all published packages of this
 * repository.
 *
 * @param cwd - Another checkout of the repository.
 */
export async function packAll(
  folder: string,
  { cwd = root, filter = "./packages/*" } = {},
): Promise<Tarball[]> {
  const into = ["--json", "--pack-destination", folder];
  const printed = await pnpm(["--recursive", `--filter=${filter}`, "pack", ...into], { cwd });
  const packed: readonly Packed[] = JSON.parse(printed.slice(printed.indexOf("[")));
  return Promise.all(packed.map(({ name, filename }) => read(name, filename)));
}

async function read(name: string, file: string): Promise<Tarball> {
  const list = await run("tar", ["-tzf", file]);
  const paths = list
    .trim()
    .split("\n")
    .map((path) => path.replace(/^package\//, ""));
  const manifest = await run("tar", ["-xOzf", file, "package/package.json"]);
  return { name, file, paths, manifest };
}
