import { existsSync } from "node:fs";
import { join, posix } from "node:path";

const root = join(import.meta.dirname, "..", "..", "..");

/** The documents outside `docs/` that are pages of the site too, as patterns for `glob`. */
export const projectDocuments = [
  "{ARCHITECTURE,CHANGELOG,CONTRIBUTING,SECURITY,STYLE}.md",
  "bench/README.md",
  "packages/*/README.md",
  "tooling/{doctest,release,scripts,simulator}/README.md",
  "tooling/release/{frozen,layouts}/README.md",
];

/** The page of the site that shows a file of the repository, such as `guides/index.md`, if there is such a page. */
export function pageOf(file: string): string | undefined {
  const named = file.replace(/(^|\/)README\.md$/, "$1index.md");
  if (file === "README.md") return named; // the landing page takes its place
  if (/^docs\/.*\.md$/.test(file)) {
    return named.slice("docs/".length).replace(/^reference\/generated\//, "");
  }
  const isPage = projectDocuments.some((pattern) => posix.matchesGlob(file, pattern));
  return isPage ? `project/${named.toLowerCase()}` : undefined;
}

/** Where a link leads: to a page of the site, or to another file or folder of the repository. */
export type Target = ({ readonly page: string } | { readonly file: string }) & {
  /** The part from `#` on, or an empty string. */
  readonly hash: string;
};

/**
 * Resolves a relative link. Returns `undefined` for a URL, an absolute path or a link within the page.
 *
 * @param from - the file that contains the link, relative to the repository.
 */
export function targetOf(from: string, link: string): Target | undefined {
  if (!isRelative(link)) return undefined;
  const [path = "", heading] = link.split("#");
  const file = posix.join(posix.dirname(from), path).replace(/\/$/, "");
  const hash = heading === undefined ? "" : `#${heading}`;
  const readme = `${file}/README.md`;
  const page = pageOf(existsSync(join(root, readme)) ? readme : file);
  return page === undefined ? { file, hash } : { page, hash };
}

/** Rewrites the relative links of a Markdown text that is copied from the file `from` to the file `to`. */
export function moveLinks(text: string, from: string, to: string): string {
  const moved = (link: string): string =>
    posix.relative(posix.dirname(to), posix.join(posix.dirname(from), link));
  return text.replaceAll(/(?<=\]\()[^)\s]+(?=\))/g, (link) =>
    isRelative(link) ? moved(link) : link,
  );
}

function isRelative(link: string): boolean {
  return !/^(\w+:|\/|#)/.test(link);
}
