import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import type { DefaultTheme } from "vitepress";
import { entryPoints, pageOfEntryPoint, tasks } from "./api-tasks.ts";

type Item = DefaultTheme.SidebarItem;

/** The sidebars, by the start of the path. The pages of a folder are those that its README lists, in that order. */
export function sidebarsOf(docs: string): DefaultTheme.SidebarMulti {
  const indexOf = (folder: string): string => readFileSync(join(docs, folder, "README.md"), "utf8");
  const folder = (text: string, name: string): Item => ({
    text,
    link: `/${name}/`,
    items: linksIn(name, indexOf(name)).filter(({ link }) => link.startsWith(`/${name}/`)),
  });
  const reference = [
    folder("Reference", "reference"),
    {
      text: "API by task",
      items: tasks.map(({ title, page }) => ({ text: title, link: `/api/${page}` })),
    },
    {
      text: "API by entry point",
      collapsed: true,
      items: entryPoints.map((name) => ({ text: name, link: `/api/${pageOfEntryPoint(name)}` })),
    },
  ];
  return {
    "/": sectionsOf(indexOf("guides"), "##"),
    "/learn/": [folder("Tutorials", "learn")],
    "/design/": [folder("Design", "design")],
    "/benchmarks/": [folder("Benchmarks", "benchmarks")],
    "/reference/": reference,
    "/api/": reference,
    "/project/": reference,
  };
}

/** The sections of the list of guides whose headings begin with `marks`. Subsections start collapsed. */
function sectionsOf(text: string, marks: string): Item[] {
  const [, ...sections] = text.split(`\n${marks} `);
  return sections.map((section) => {
    const subsections = sectionsOf(section, `${marks}#`);
    return {
      text: section.slice(0, section.indexOf("\n")),
      items: subsections.length > 0 ? subsections : linksIn("guides", section),
      ...(marks !== "##" && { collapsed: true }),
    };
  });
}

/** The pages to which a text in `folder` links, each with the text of its first link. */
function linksIn(folder: string, text: string): { text: string; link: string }[] {
  const titles = new Map<string, string>();
  for (const [, title = "", path = ""] of text.matchAll(/\[([^\]]+)\]\(([a-z\d./-]+)\.md\)/g)) {
    const link = posix.join("/", folder, path);
    if (!titles.has(link)) titles.set(link, title.replaceAll("`", ""));
  }
  return [...titles].map(([link, title]) => ({ text: title, link }));
}
