import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitepress";
import { siteLink } from "../src/links.ts";

const root = join(import.meta.dirname, "..", "..", "..");
const manifest: { repository: string } = JSON.parse(
  readFileSync(join(root, "package.json"), "utf8"),
);
const repository = `https://github.com/${manifest.repository.replace("github:", "")}`;

/** Three nodes that are connected, in a colour that both themes show. */
const icon = `data:image/svg+xml,${encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16" fill="#7a86f0" stroke="#7a86f0"><path d="M8 3 3 12h10z" fill="none"/><circle cx="8" cy="3" r="2.5"/><circle cx="3" cy="12" r="2.5"/><circle cx="13" cy="12" r="2.5"/></svg>',
)}`;

/** The pages of a folder that its README lists, in that order. */
function pagesOf(folder: string): { text: string; link: string }[] {
  const text = readFileSync(join(root, "docs", folder, "README.md"), "utf8");
  const links = [...text.matchAll(/\[([^\]]+)\]\(([a-z-]+)\.md\)/g)];
  const pages = links.map(([, title = "", name]) => ({ text: title, link: `/${folder}/${name}` }));
  return [...new Map(pages.map((page) => [page.link, page])).values()];
}

const packages = [
  "mosaik",
  "streams",
  "topics",
  "functions",
  "collections",
  "jobs",
  "keyspace",
  "groups",
  "store",
  "gateway",
];
const more = ["discovery", "transport", "storage", "primitives", "testing", "cli"];

// biome-ignore lint/style/noDefaultExport: VitePress reads it
export default defineConfig({
  title: "mosaik",
  description:
    "Pub/sub, calls, job queues and shared data for TypeScript processes that find each other",
  srcDir: "../../docs",
  srcExclude: ["texts/**", "reference/generated/{errors,metrics}.md"],
  rewrites: {
    "README.md": "index.md",
    ":folder/README.md": ":folder/index.md",
    "reference/generated/:page.md": "reference/:page.md",
  },
  base: process.env.SITE_BASE ?? "/",
  cleanUrls: false,
  head: [["link", { rel: "icon", href: icon }]],
  lang: "en",
  markdown: {
    shikiSetup: (highlighter) => {
      // by default it gives up on lines after half a second, so that a busy machine would colour them wrongly
      const codeToHtml = highlighter.codeToHtml;
      highlighter.codeToHtml = (code, options) =>
        codeToHtml(code, { ...options, tokenizeTimeLimit: 0 });
    },
    html: false, // comments of the code have types such as Watch<Value>
    config: (md) => {
      md.core.ruler.before("normalize", "include-marks", (state) => {
        state.src = state.src.replaceAll(/<!-- @include-\w+(: [^>]*)? ?-->/g, "");
      });
      md.core.ruler.push("site-links", ({ tokens, env }) => {
        for (const token of tokens.flatMap(({ children }) => children ?? [])) {
          const href = token.type === "link_open" ? token.attrGet("href") : null;
          if (href !== null) token.attrSet("href", siteLink(env.relativePath, href, repository));
        }
      });
    },
  },
  themeConfig: {
    search: { provider: "local" },
    outline: [2, 3],
    nav: [
      { text: "Start", link: "/start" },
      { text: "Learn", link: "/learn/" },
      { text: "Guides", link: "/guides/" },
      { text: "Understand", link: "/understand/" },
      { text: "Operate", link: "/operations/" },
      { text: "Reference", link: "/reference/" },
      { text: "Compare", link: "/compare" },
    ],
    sidebar: {
      "/": [
        { text: "Start", link: "/start" },
        { text: "Learn", link: "/learn/", items: pagesOf("learn") },
        { text: "Guides", link: "/guides/", items: pagesOf("guides") },
        { text: "Understand", link: "/understand/", items: pagesOf("understand") },
        { text: "Compare", link: "/compare" },
      ],
      "/operations/": [{ text: "Operate", link: "/operations/", items: pagesOf("operations") }],
      "/decisions/": [{ text: "Decisions", link: "/decisions/", items: pagesOf("decisions") }],
      "/reference/": [
        { text: "Reference", link: "/reference/", items: pagesOf("reference") },
        {
          text: "Packages",
          items: [...packages, ...more].map((name) => ({ text: name, link: `/reference/${name}` })),
        },
      ],
    },
    socialLinks: [{ icon: "github", link: repository }],
  },
});
