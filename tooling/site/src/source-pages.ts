import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Links to files of the repository that are not documents, such as the tests that a guarantee refers to. */
export class SourceLinks {
  readonly #root: string;
  readonly #base: string;
  readonly #linked = new Set<string>();
  /** The URL of the repository, or `undefined` until `tooling/scripts/set-repository.ts` has been run. */
  readonly repository: string | undefined;

  constructor(root: string, base: string) {
    this.#root = root;
    this.#base = base;
    const manifest = readFileSync(join(root, "package.json"), "utf8");
    const name = (JSON.parse(manifest) as { repository: string }).repository.replace("github:", "");
    this.repository = name.startsWith("OWNER/") ? undefined : `https://github.com/${name}`;
  }

  /** The address of a file or folder: on GitHub if the repository is hosted there, and otherwise in the site. */
  addressOf(file: string): string {
    if (this.repository !== undefined) return `${this.repository}/blob/main/${file}`;
    this.#linked.add(file);
    return `/${pathOf(file)}`;
  }

  /** Writes a plain page for each file that `addressOf` has placed in the site. Throws if a file does not exist. */
  writePages(outDir: string): void {
    for (const file of this.#linked) {
      const source = join(this.#root, file);
      const lines = statSync(source).isDirectory()
        ? readdirSync(source).filter((name) => name !== "node_modules")
        : readFileSync(source, "utf8").trimEnd().split("\n");
      const path = join(outDir, pathOf(file));
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, pageOf(file, lines, this.#base));
    }
  }
}

/** GitHub Pages does not serve folders whose names begin with a dot, such as `.github`. */
function pathOf(file: string): string {
  return `source/${file.replaceAll(/(?<=^|\/)\./g, "dot-")}.html`;
}

function pageOf(file: string, lines: readonly string[], base: string): string {
  const escaped = (text: string): string => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  const items = lines.map((line, index) => `<li id="L${index + 1}">${escaped(line)}</li>`);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width,initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escaped(file)} | mosaik</title>
<style>
body { margin: 1rem; font: 13px/1.5 ui-monospace, Menlo, Consolas, monospace; overflow-wrap: anywhere; }
html { background: Canvas; color: CanvasText; }
h1 { font-size: 1rem; }
ol { padding-left: 4em; }
li { white-space: pre-wrap; }
li::marker { color: gray; }
li:target { background: #f2a51640; }
</style>
<main>
<h1><a href="${base}">mosaik</a> / ${escaped(file)}</h1>
<ol>${items.join("")}</ol>
</main>
</html>
`;
}
