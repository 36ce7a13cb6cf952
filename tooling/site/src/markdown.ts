import { relative } from "node:path";
import { container } from "@mdit/plugin-container";
import type { MarkdownRenderer } from "vitepress";
import { targetOf } from "./links.ts";
import { testMark } from "./manual.ts";
import type { SourceLinks } from "./source-pages.ts";

/** Makes links between files of the repository lead to the right place in the site. */
export function siteLinks(md: MarkdownRenderer, root: string, sources: SourceLinks): void {
  md.core.ruler.push("site-links", ({ tokens, env }) => {
    const from = relative(root, env.realPath ?? env.path).replaceAll("\\", "/");
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const target = token.type === "link_open" && targetOf(from, token.attrGet("href") ?? "");
      if (!target) continue;
      const address = "page" in target ? `/${target.page}` : sources.addressOf(target.file);
      token.attrSet("href", address + target.hash);
      // With a target, the router of VitePress leaves the link to the browser.
      if (address.startsWith("/source/")) token.attrSet("target", "_self");
    }
  });
}

/**
 * Adds the containers that `theme/site.css` lays out: `::: compare` for two code blocks side by side, `::: columns`
 * and `::: cards`. In `::: compare`, the title of a code block, as in `js [BullMQ]`, stands above the block.
 */
export function layouts(md: MarkdownRenderer): void {
  for (const name of ["compare", "columns", "cards"]) md.use(container, { name });
  const { fence } = md.renderer.rules;
  md.renderer.rules.fence = (tokens, index, ...rest) => {
    const [, title] = /\[(.+)\]/.exec(tokens[index]?.info ?? "") ?? [];
    const html = fence?.(tokens, index, ...rest) ?? "";
    const around = tokens.findLast(({ type }, at) => at < index && type.startsWith("container_"));
    if (title === undefined || around?.type !== "container_compare_open") return html;
    return `<figure><figcaption>${md.utils.escapeHtml(title)}</figcaption>${html}</figure>`;
  };
}

/** Drops the marks that name tests. They would be shown as text, because the site allows no HTML in Markdown. */
export function hiddenTestMarks(md: MarkdownRenderer): void {
  md.core.ruler.before("block", "test-marks", (state) => {
    state.src = state.src.replace(testMark, "");
  });
}

/** Drops the opening of `docs/README.md`, which is for readers of the repository. The site has a hero there. */
export function landingPage(md: MarkdownRenderer): void {
  md.core.ruler.after("block", "landing-page", ({ tokens, env }) => {
    if (env.relativePath !== "index.md") return;
    tokens.splice(
      0,
      tokens.findIndex(({ tag }) => tag === "h2"),
    );
  });
}

/** The anchor of a heading as GitHub makes it, so that the same links work there and in the site. */
export function slugify(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}
