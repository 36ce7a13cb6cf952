import { execFile } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import MiniSearch from "minisearch";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright";
import { afterAll, beforeAll, describe, expect, inject, onTestFinished, test } from "vitest";
import { execArgv } from "../config/workers.ts";
import { findSerious } from "../scripts/browser/accessibility.ts";
import { chromiumFlags, findChromium } from "../scripts/browser/chromium.ts";
import { targetOf } from "./src/links.ts";
import { options, searchOptions } from "./src/search.ts";

const folder = mkdtempSync(join(tmpdir(), "mosaik-site-"));
const pages = new Map<string, string>();
const pathOf = (file: string): string => `/${file.replaceAll("\\", "/")}`;
const textOf = (path: string): string => (pages.get(path) ?? "").replaceAll(/<[^>]+>/g, "");
let buildOutput = "";

beforeAll(async () => {
  const build = [join(import.meta.dirname, "src", "build.ts"), folder];
  const args = [...execArgv, "--conditions=mosaik-source", ...build];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  buildOutput = stdout + stderr;
  for (const file of globSync("**/*.html", { cwd: folder }))
    pages.set(pathOf(file), readFileSync(join(folder, file), "utf8"));
}, 600_000);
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
  const text = textOf("/learn/documents.html");
  expect(text).toContain("Shared documents with Yjs");
  expect(text).toContain("defineStream");
  expect(text).toContain("How it works");
});

test("no link has a placeholder in it", () => {
  const found = [...pages].filter(([, html]) => /href="[^"]*OWNER/.test(html));
  expect(found.map(([path]) => path)).toEqual([]);
});

test("no page shows a mark that names a test", () => {
  const shown = [...pages].filter(
    ([path, html]) => !/^\/(source|project\/tooling)\//.test(path) && html.includes("!--test:"),
  );
  expect(shown.map(([path]) => path)).toEqual([]);
});

test("the API reference shows a method with its signature, errors and example", () => {
  const [, add = ""] = /id="queueadd"(.*?)<h3/s.exec(pages.get("/api/jobs.html") ?? "") ?? [];
  expect(add).toMatch(/href="[^"]*#joboptions"/);
  expect(add).toContain("NO_QUORUM");
  expect(add.replaceAll(/<[^>]+>/g, "")).toContain("await mails.add(");
  expect(textOf("/api/nodes.html")).toContain("dir?: string");
});

test("the API reference names no internal entry point", () => {
  const api = [...pages.keys()].filter((path) => path.startsWith("/api/"));
  expect(api.filter((path) => /mosaik(\/\w+)?\/internal/.test(textOf(path)))).toEqual([]);
});

test("every link in a docstring is resolved", () => {
  expect(buildOutput.split("\n").filter((line) => line.includes("{@link"))).toEqual([]);
  const api = [...pages.keys()].filter((path) => path.startsWith("/api/"));
  expect(api.filter((path) => textOf(path).includes("{@"))).toEqual([]);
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
describe.skipIf(executablePath === undefined)("in a browser", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await chromium.launch({
      args: chromiumFlags,
      ...(executablePath && { executablePath }),
    });
  });
  afterAll(() => browser.close());

  async function open(path: string, options: BrowserContextOptions): Promise<Page> {
    const page = await browser.newPage({ reducedMotion: "reduce", ...options });
    onTestFinished(() => page.close());
    await page.route("**", (route) =>
      route.fulfill({ path: join(folder, new URL(route.request().url()).pathname) }),
    );
    await page.goto(`http://localhost${path}`);
    return page;
  }

  // The first two show the layouts of the landing page and of a document.
  const kindsOfPages = [
    "/index.html",
    "/learn/documents.html",
    "/guides/jobs.html",
    "/coming-from/bullmq.html",
    "/reference/problems.html",
    "/api/transactions.html",
    "/compare.html",
  ];
  const audited = [...kindsOfPages, "/source/examples/custom-service.ts.html"];
  test.each(audited.slice(0, inject("casesMax")))(
    "axe finds nothing serious in %s in either theme",
    { timeout: 120_000 },
    async (path) => {
      const page = await open(path, { viewport: { width: 1280, height: 900 } });
      expect(await findSerious(page, "light")).toEqual([]);
      await page.emulateMedia({ colorScheme: "dark" });
      if (!path.startsWith("/source/")) await page.waitForSelector("html.dark");
      expect(await findSerious(page, "dark")).toEqual([]);
    },
  );

  async function expectToFitPhone(paths: readonly string[]): Promise<void> {
    const viewport = { width: 390, height: 844 };
    const page = await open("/index.html", { viewport, javaScriptEnabled: false });
    const tooWide: string[] = [];
    for (const path of paths) {
      const html = pages.get(path) ?? expect.unreachable(`the site has no ${path}`);
      // All pages have the same styles, and replacing the body is much faster than navigating.
      const width = await page.evaluate(
        (body) => {
          document.body.innerHTML = body;
          return document.documentElement.scrollWidth;
        },
        html.slice(html.indexOf("<body")),
      );
      if (width > viewport.width) tooWide.push(`${path}: ${width} pixels`);
    }
    expect(tooWide).toEqual([]);
  }

  test("no kind of page is wider than a phone", () => expectToFitPhone(kindsOfPages));

  // The test above checks the styles on every change, with one page of each kind.
  test("no page is wider than a phone", { tags: "nightly", timeout: 300_000 }, () =>
    // The pages of source files wrap everywhere.
    expectToFitPhone([...pages.keys()].filter((path) => !path.startsWith("/source/"))),
  );

  // The options reach the browser as source text, which can break them.
  test("the search box ranks as the search does here", { timeout: 120_000 }, async () => {
    const page = await open("/start.html", {});
    await page.getByRole("button", { name: "Search" }).click();
    await page.locator("#localsearch-input").fill("cache");
    const first = await page.locator("a.result").first().getAttribute("href");
    expect(first).toBe(await firstResult("cache"));
  });
});

let search: MiniSearch | undefined;
async function firstResult(query: string): Promise<string | undefined> {
  const [file = ""] = globSync("assets/chunks/@localSearchIndexroot.*.js", { cwd: folder });
  const { default: index }: { default: string } = await import(join(folder, file));
  const fields = { fields: ["title", "titles", "text"], storeFields: ["title", "titles"] };
  search ??= MiniSearch.loadJSON(index, { ...fields, ...options, searchOptions });
  return search.search(query)[0]?.id;
}

test.each([
  ["ttl", "guides/maps"],
  ["transaction", "guides/transactions"],
  ["lock", "guides/locks"],
  ["cache", "guides/maps"],
  ["dead letter", "guides/jobs"],
  ["cron", "guides/cron"],
  ["workflow", "guides/workflows"],
  ["socket.io", "guides/redis-adapters"],
  ["express", "guides/web-frameworks"],
  ["next.js", "guides/web-frameworks"],
  ["nestjs", "guides/web-frameworks"],
  ["jest", "guides/testing"],
  ["opentelemetry", "operations/monitoring"],
  ["backup", "operations/backup"],
  ["leader election", "guides/locks"],
  ["pub/sub", "guides/topics"],
  ["job queue", "guides/jobs"],
  ["JobOptions", "api/jobs"],
])("the search for %s finds %s first", async (query, page) => {
  expect((await firstResult(query))?.split("#")[0]).toBe(`/${page}.html`);
});

test("a link to a document leads to its page, and any other link to its file", () => {
  const from = "docs/learn/documents.md";
  expect(targetOf(from, "../design/README.md")).toEqual({
    page: "design/index.md",
    hash: "",
  });
  expect(targetOf(from, "../../STYLE.md#names")).toEqual({
    page: "project/style.md",
    hash: "#names",
  });
  expect(targetOf(from, "../../examples/documents.ts")).toEqual({
    file: "examples/documents.ts",
    hash: "",
  });
});
