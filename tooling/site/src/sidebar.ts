import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { DefaultTheme } from "vitepress";
import { entryPoints, pageOfEntryPoint, tasks } from "./api-tasks.ts";

type Item = DefaultTheme.SidebarItem;

export const comingFrom = [
  { text: "Coming from BullMQ", link: "/coming-from/bullmq" },
  { text: "Coming from Redis", link: "/coming-from/redis" },
  { text: "Coming from NATS", link: "/coming-from/nats" },
  { text: "Coming from DBOS and Temporal", link: "/coming-from/dbos-and-temporal" },
];

/** The sidebars, by the start of the path. The pages of a folder are those that its README lists, in that order. */
export function sidebarsOf(docs: string): DefaultTheme.SidebarMulti {
  const indexOf = (folder: string): string => readFileSync(join(docs, folder, "README.md"), "utf8");
  const folder = (text: string, name: string): Item => ({
    text,
    link: `/${name}/`,
    items: pagesIn(name, indexOf(name)),
  });
  const guides = indexOf("guides")
    .split(/^## /m)
    .slice(1)
    .map((section) => ({
      text: section.slice(0, section.indexOf("\n")),
      collapsed: false,
      items: pagesIn("guides", section),
    }));
  const introduction = {
    text: "Introduction",
    items: [
      { text: "Get started", link: "/start" },
      { text: "Guarantees", link: "/guarantees" },
      { text: "Security", link: "/security" },
      { text: "Compare", link: "/compare" },
      ...comingFrom,
    ],
  };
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
  const operations = folder("Operations", "operations");
  return {
    "/": [introduction, ...guides],
    "/learn/": [folder("Tutorials", "learn")],
    "/operations/": [
      operations,
      {
        text: "See also",
        items: [
          { text: "Security", link: "/security" },
          { text: "Command line", link: "/reference/cli" },
          { text: "Inspector", link: "/guides/inspector" },
        ],
      },
    ],
    "/design/": [folder("Design", "design")],
    "/benchmarks/": [introduction, folder("Benchmarks", "benchmarks")],
    "/reference/": reference,
    "/api/": reference,
    "/project/": reference,
  };
}

/** The pages of `folder` to which a text links, each with the text of its first link. */
function pagesIn(folder: string, text: string): Item[] {
  const pages = new Map<string, Item>();
  for (const [, title = "", name = ""] of text.matchAll(/\[([^\]]+)\]\(([a-z\d-]+)\.md\)/g)) {
    const page = { text: title.replaceAll("`", ""), link: `/${folder}/${name}` };
    if (!pages.has(name)) pages.set(name, page);
  }
  return [...pages.values()];
}
