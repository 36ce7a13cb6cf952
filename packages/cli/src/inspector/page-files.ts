import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { extname, join } from "node:path";
import { MosaikError } from "@mosaik/primitives";

/** The folders of the page, relative to the built code and to the sources. */
const places = ["inspector", "../../dist/inspector"];

/**
 * Finds the folder of the page that ships with this package.
 *
 * @throws `NOT_FOUND` if the package was built without it, or if a bundler has moved this code.
 */
export function pageFolder(): string {
  const here: string | undefined = import.meta.dirname; // Bundlers may leave it undefined.
  const folders = here === undefined ? [] : places.map((place) => join(here, place));
  const found = folders.find((folder) => existsSync(join(folder, "index.html")));
  if (found !== undefined) return found;
  throw new MosaikError(
    "NOT_FOUND",
    "the files of the inspector's page are missing: keep @mosaik/cli out of your server's bundle (serverExternalPackages in Next.js), or build the repository if you run it from its sources",
  );
}

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** A file of the page. */
export interface PageFile {
  readonly type: string;
  readonly body: string;
}

/**
 * Returns the file for the path of a request, or `undefined` if there is none. Only the end of the
 * path counts, so the inspector works wherever it is mounted and whatever a proxy adds in front.
 */
export async function readPageFile(folder: string, path: string): Promise<PageFile | undefined> {
  const type = types[extname(path)];
  if (type === undefined) return readDocument(folder, path);
  const file = /\/(assets\/[\w.-]+)$/.exec(path)?.[1];
  if (file === undefined) return undefined;
  const body = await readFile(join(folder, file), "utf8").catch(() => undefined);
  return body === undefined ? undefined : { type, body };
}

/**
 * At `/admin/jobs`, a browser would look for `./assets` in `/admin`. The links are adjusted instead
 * of redirecting to `/admin/jobs/`, because Next.js and others redirect the opposite way.
 */
async function readDocument(folder: string, path: string): Promise<PageFile> {
  const html = await readFile(join(folder, "index.html"), "utf8");
  const last = path.slice(path.lastIndexOf("/") + 1);
  const escaped = last.replace(/[^\w.~%-]/g, (letter) => `&#${letter.charCodeAt(0)};`);
  const body = last === "" ? html : html.replaceAll('="./', `="./${escaped}/`);
  return { type: "text/html; charset=utf-8", body };
}
