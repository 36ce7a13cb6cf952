import type { Options, SearchOptions } from "minisearch";

/** The Markdown that the search sees of a page. The API reference is found by its names alone, so it cannot drown the guides. */
export function searchable(file: string, text: string): string {
  if (!file.includes("generated/api/")) return text;
  return (text.match(/^#+ .*/gm) ?? []).map((heading) => `${heading}\n\nAPI\n\n`).join("");
}

// VitePress sends the following functions to the browser as source text, so they cannot refer to anything outside themselves.

/** How text becomes search terms, both in the index and in a query. */
export const options = {
  tokenize: (text) => text.split(/[^\p{L}\p{N}]+/u),
  processTerm: (term) => {
    const word = term.toLowerCase();
    if (/^(an?|the|to|of|in|on|how|do|i|is|with|for|and|)$/.test(word)) return null;
    // A crude stem, so that "cache" finds "caching", "lock" finds "locks" and "retry" finds "retries".
    return word.replace(/(?<=..)ies$/, "y").replace(/(?<=....)(ing|es|e)$|(?<=..[^s])s$/, "");
  },
} satisfies Partial<Options>;

/** How results are ranked. */
export const searchOptions = {
  combineWith: "AND",
  prefix: true,
  fuzzy: (term) => (term.length > 5 ? 0.2 : false), // with a typo allowed, "jest" would find "test"
  boost: { title: 6, text: 1, titles: 1 },
  boostDocument: (id: string, term, stored) => {
    // Someone who searches for a word wants the guide before the tutorial, the reference or a design page.
    const isGuide = /^\/(guides\/|operations\/|start|concepts|security)/.test(id);
    const isBackground =
      /^\/(api|benchmarks|design|project)\/|commands|defaults|guarantees|promises|protocols/.test(
        id,
      );
    const parents = stored?.["titles"] as readonly string[];
    const isPageTitle = parents.length === 0 && `${stored?.["title"]}`.toLowerCase().includes(term);
    if (isBackground) return 0.4;
    return (isGuide ? 2 : 1) * (isPageTitle ? 3 : 1);
  },
} satisfies SearchOptions;
