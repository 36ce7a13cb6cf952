import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import type { DefaultTheme } from "vitepress";
import { entryPoints, pageOfEntryPoint, tasks } from "./api-tasks.ts";

type Item = DefaultTheme.SidebarItem;

/** The sidebars, by the start of the path. They have the pages that an index lists, in that order. */
export function sidebarsOf(docs: string): DefaultTheme.SidebarMulti {
  const indexOf = (folder: string): string => readFileSync(join(docs, folder, "README.md"), "utf8");
  const folder = (text: string, name: string): Item => ({
    text,
    link: `/${name}/`,
    items: linksIn(name, indexOf(name)).filter(({ link }) => link.startsWith(`/${name}/`)),
  });
  const manual = sectionsOf(indexOf(""));
  const reference = [
    ...manual.filter(({ items }) => items?.some(({ link }) => link?.startsWith("/reference/"))),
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
    "/": manual,
    "/design/": [folder("Design", "design")],
    "/benchmarks/": [folder("Benchmarks", "benchmarks")],
    "/reference/": reference,
    "/api/": reference,
    "/project/": reference,
  };
}

/** The sections of the index that list pages. An entry is an item of a list that begins with a link. */
function sectionsOf(index: string): Item[] {
  const [, ...sections] = index.split(/^#{2,3} /m);
  return sections.flatMap((section) => {
    const items = linksIn("", section.match(/^- \[.*/gm)?.join("\n") ?? "");
    const text = section.slice(0, section.indexOf("\n"));
    return items.length === 0 ? [] : [{ text, items, collapsed: false }];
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
