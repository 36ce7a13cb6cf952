import { execFile } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import MiniSearch from "minisearch";
import { chromium } from "playwright";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findSerious } from "../../scripts/browser/accessibility.ts";
import { chromiumFlags, findChromium } from "../../scripts/browser/chromium.ts";
import { siteLink } from "./src/links.ts";

const folder = mkdtempSync(join(tmpdir(), "mosaik-site-"));
const pages = new Map<string, string>();
const pathOf = (file: string): string => `/${file.replaceAll("\\", "/")}`;

beforeAll(async () => {
  const build = [join(import.meta.dirname, "src", "build.ts"), folder];
  await promisify(execFile)(process.execPath, ["--conditions=mosaik-source", ...build]);
  for (const file of globSync("**/*.html", { cwd: folder }))
    pages.set(pathOf(file), readFileSync(join(folder, file), "utf8"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("every link in the site leads to a page, and to a heading that it has", () => {
  const ids = new Map(
    [...pages].map(([path, html]) => [
      path,
      new Set([...html.matchAll(/ id="([^"]+)"/g)].map(([, id]) => id)),
    ]),
  );
  const broken: string[] = [];
  for (const [path, html] of pages) {
    if (path === "/404.html") continue;
    for (const [, href = ""] of html.matchAll(/<a [^>]*?href="([^"]+)"/g)) {
      if (/^\w+:/.test(href)) continue;
      const [target = "", id] = decodeURI(href).split("#");
      const full = target === "" ? path : posix.resolve(dirname(path), target);
      const page = /\.\w+$/.test(full) ? full : posix.join(full, "index.html");
      const found = ids.get(page);
      if (found === undefined || (id !== undefined && id !== "" && !found.has(id)))
        broken.push(`${path}: ${href}`);
    }
  }
  expect([...new Set(broken)]).toEqual([]);
});

test("a page can be read without JavaScript, programs included", () => {
  const text = (pages.get("/learn/chat.html") ?? "").replaceAll(/<[^>]+>/g, "");
  expect(text).toContain("A chat in the terminal");
  expect(text).toContain("defineTopic");
  expect(text).toContain("How it works");
});

test("the names of a package have their types, options and defaults", () => {
  const text = (pages.get("/reference/api-mosaik.html") ?? "").replaceAll(/<[^>]+>/g, "");
  expect(text).toContain("export interface NodeOptions");
  expect(text).toMatch(/readonly dir\?: string/);
});

test("the first page loads at most 200 kB", () => {
  const html = pages.get("/index.html") ?? "";
  const files = [...html.matchAll(/(?:src|href)="(\/assets\/[^"]+)"/g)].map(
    ([, file = ""]) => file,
  );
  const bytes = [...new Set(files)].map((file) => {
    const content = readFileSync(join(folder, file));
    return /\.(js|css|html)$/.test(file) ? gzipSync(content).byteLength : content.byteLength;
  });
  const total = bytes.reduce((sum, size) => sum + size, gzipSync(html).byteLength);
  expect(total).toBeLessThan(200_000);
});

const executablePath = findChromium();
test.skipIf(executablePath === undefined)(
  "axe finds nothing serious in either theme, and no page is wider than a phone",
  async () => {
    const browser = await chromium.launch({
      args: chromiumFlags,
      ...(executablePath && { executablePath }),
    });
    const page = await browser.newPage();
    await page.route("**", (route) =>
      route.fulfill({ path: join(folder, new URL(route.request().url()).pathname) }),
    );
    const wrong: string[] = [];
    const kinds = ["index", "learn/chat", "understand/groups", "compare"];
    for (const name of kinds) {
      await page.setViewportSize({ width: 1280, height: 900 });
      await page.goto(`http://localhost/${name}.html`);
      for (const theme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme: theme, reducedMotion: "reduce" });
        const found = await findSerious(page, theme);
        wrong.push(...found.map((each) => `${name}, ${theme}: ${each}`));
      }
      await page.setViewportSize({ width: 390, height: 844 });
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      if (width > 390) wrong.push(`${name} is ${width} pixels wide on a phone of 390`);
    }
    await browser.close();
    expect(wrong).toEqual([]);
  },
);

test.each([
  ["leader election", /locks|keyspace/],
  ["pub/sub", /topics/],
  ["job queue", /job-queue|jobs/],
  ["service discovery", /functions|presence|discovery|index/],
])("the search finds %s", async (query, expected) => {
  const [file = ""] = globSync("assets/chunks/@localSearchIndexroot.*.js", { cwd: folder });
  const { default: index }: { default: string } = await import(join(folder, file));
  const fields = ["title", "titles", "text"];
  const search = MiniSearch.loadJSON(index, { fields, storeFields: ["title", "titles"] });
  const found = search.search(query, { prefix: true, boost: { title: 4, text: 2, titles: 1 } });
  expect(
    found
      .slice(0, 5)
      .map(({ id }) => id)
      .join(" "),
  ).toMatch(expected);
});

test("links between files of the repository lead to pages of the site, others to GitHub", () => {
  const link = (from: string, to: string) => siteLink(from, to, "https://github.com/o/mosaik");
  expect(link("learn/chat.md", "../operations/README.md")).toBe("/operations/index.md");
  expect(link("reference/streams.md", "../groups#timings")).toBe("/reference/groups.md#timings");
  expect(link("start.md", "../STYLE.md")).toBe("https://github.com/o/mosaik/blob/main/STYLE.md");
});
