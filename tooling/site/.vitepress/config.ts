import { readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitepress";
import { pageOf } from "../src/links.ts";
import { hiddenTestMarks, landingPage, layouts, siteLinks, slugify } from "../src/markdown.ts";
import { options, searchable, searchOptions } from "../src/search.ts";
import { sidebarsOf } from "../src/sidebar.ts";
import { SourceLinks } from "../src/source-pages.ts";

const root = join(import.meta.dirname, "..", "..", "..");
const docs = join(root, "docs");
const base = process.env["SITE_BASE"] ?? "/";
const sources = new SourceLinks(root, base);
const logo = "/logo.svg";

const hero = {
  name: "mosaik",
  text: "Self-organising distributed systems in TypeScript",
  tagline:
    "Give each process a secret, a seed and tags. The nodes find each other, stream typed data, elect leaders and replicate state.",
  image: { src: logo, alt: "" },
  actions: [
    { theme: "brand", text: "Get started", link: "/start" },
    { theme: "alt", text: "Concepts", link: "/concepts" },
    { theme: "alt", text: "Compare", link: "/compare" },
  ],
};

// biome-ignore lint/style/noDefaultExport: VitePress reads it
export default defineConfig({
  title: "mosaik",
  description: "Self-organising distributed systems in TypeScript",
  srcDir: "../../docs",
  rewrites: (file) => pageOf(`docs/${file}`) ?? file,
  base,
  cleanUrls: false,
  ignoreDeadLinks: [/^\/source\//], // these pages are written at the end
  head: [["link", { rel: "icon", href: `${base}logo.svg` }]],
  lang: "en",
  vite: { publicDir: join(docs, "images") },
  markdown: {
    theme: { light: "github-light-high-contrast", dark: "github-dark-default" },
    shikiSetup: (highlighter) => {
      // By default, Shiki gives up on a line after half a second, so a busy machine would colour it wrongly.
      const codeToHtml = highlighter.codeToHtml;
      highlighter.codeToHtml = (code, options) =>
        codeToHtml(code, { ...options, tokenizeTimeLimit: 0 });
    },
    html: false, // docstrings mention types such as Watch<Value>
    attrs: { disable: true }, // and end lines with objects such as { id }
    anchor: { slugify },
    config: (md) => {
      siteLinks(md, root, sources);
      layouts(md);
      hiddenTestMarks(md);
      landingPage(md);
    },
  },
  transformPageData: ({ relativePath, filePath, frontmatter }) => {
    if (relativePath === "index.md") Object.assign(frontmatter, { layout: "home", hero });
    if (relativePath.startsWith("api/")) Object.assign(frontmatter, { pageClass: "api" });
    // Two code blocks side by side need the room of the outline.
    const text = filePath === "" ? "" : readFileSync(join(docs, filePath), "utf8");
    if (/^::: compare/m.test(text)) Object.assign(frontmatter, { aside: false, pageClass: "wide" });
  },
  buildEnd: ({ outDir }) => sources.writePages(outDir),
  themeConfig: {
    logo: { src: logo, alt: "" },
    search: {
      provider: "local",
      options: {
        miniSearch: { options, searchOptions },
        _render: (text, env, md) => md.renderAsync(searchable(env.relativePath, text), env),
      },
    },
    outline: [2, 3],
    nav: [
      {
        text: "Guides",
        link: "/guides/discovery",
        activeMatch: "^/(start|guides|operations|security|coming-from)",
      },
      { text: "Tutorials", link: "/learn/order-flow", activeMatch: "^/learn/" },
      { text: "Reference", link: "/reference/defaults", activeMatch: "^/(reference|api)/" },
      { text: "Concepts", link: "/concepts" },
      { text: "Guarantees", link: "/guarantees" },
      { text: "Compare", link: "/compare", activeMatch: "^/(compare|benchmarks)" },
      {
        text: "Contribute",
        items: [
          { text: "Contributing", link: "/project/contributing" },
          { text: "Architecture", link: "/project/architecture" },
          { text: "Design", link: "/design/" },
        ],
      },
    ],
    sidebar: sidebarsOf(docs),
    socialLinks: sources.repository ? [{ icon: "github", link: sources.repository }] : [],
    footer: { message: "Released under the MIT licence." },
  },
});
