import { defineBrowserCommand } from "@vitest/browser-playwright";
import type { Page } from "playwright";
import { freeze } from "./freeze.ts";

const tabs = new Map<number, Page>();
/** The functions that resume frozen tabs, by tab number. */
const thaws = new Map<number, () => Promise<number>>();
let opened = 0;

/** Opens another tab with the same browser and origin, and returns its number. */
export const openTab = defineBrowserCommand<[]>(async ({ context, page }) => {
  const tab = await context.newPage();
  await tab.addInitScript(loadPlainly);
  await tab.goto(new URL("/LICENSE", page.url()).href); // any page of the origin will do
  tabs.set(++opened, tab);
  return opened;
});

/** Calls an exported function in a tab. The module is given by its path from the root. */
export const callInTab = defineBrowserCommand<
  [tab: number, module: string, name: string, input: unknown]
>(async (_context, tab, module, name, input) => {
  const call = { module, name, input };
  return await tabOf(tab).evaluate(async ({ module, name, input }) => {
    const exported = await import(module);
    return await exported[name](input);
  }, call);
});

/** Reloads a tab, which ends everything that ran in it. */
export const reloadTab = defineBrowserCommand<[tab: number]>(async (_context, tab) => {
  await tabOf(tab).reload();
});

/** Freezes a tab, as a browser does with tabs in the background. */
export const freezeTab = defineBrowserCommand<[tab: number]>(async (_context, tab) => {
  thaws.set(tab, await freeze(tabOf(tab)));
});

/** Resumes a frozen tab. Returns how long its timers were stopped, in milliseconds. */
export const thawTab = defineBrowserCommand<[tab: number]>(async (_context, tab) => {
  const thaw = thaws.get(tab);
  if (thaw === undefined) throw new RangeError(`tab ${tab} is not frozen`);
  thaws.delete(tab);
  return await thaw();
});

/**
 * Lets the timers of a tab fire only once per `everyMs`. Browsers do this in background tabs: at
 * first once a second, and after five minutes once a minute. 0 turns it off.
 */
export const throttleTab = defineBrowserCommand<[tab: number, everyMs: number]>(
  async (_context, tab, everyMs) => {
    await tabOf(tab).evaluate((everyMs) => {
      const page = globalThis as typeof globalThis & { plainSetTimeout?: typeof setTimeout };
      page.plainSetTimeout ??= page.setTimeout;
      const plain = page.plainSetTimeout;
      const throttled = (run: () => void, ms = 0): unknown => {
        const now = performance.now();
        return plain(run, Math.ceil((now + ms) / everyMs) * everyMs - now);
      };
      Object.assign(page, { setTimeout: everyMs === 0 ? plain : throttled });
    }, everyMs);
  },
);

/** Closes a tab without notifying the code in it. */
export const closeTab = defineBrowserCommand<[tab: number]>(async (_context, tab) => {
  await tabOf(tab).close();
  tabs.delete(tab);
});

/**
 * The test server wraps dynamic imports for its own pages. In these tabs, the wrapper does nothing.
 */
function loadPlainly(): void {
  const wrapDynamicImport = (load: () => unknown): unknown => load();
  Object.assign(globalThis, { __vitest_browser_runner__: { wrapDynamicImport } });
}

function tabOf(tab: number): Page {
  const page = tabs.get(tab);
  if (page === undefined) throw new RangeError(`there is no tab ${tab}`);
  return page;
}

declare module "vitest/browser" {
  interface BrowserCommands {
    openTab(): Promise<number>;
    callInTab(tab: number, module: string, name: string, input: unknown): Promise<unknown>;
    reloadTab(tab: number): Promise<void>;
    freezeTab(tab: number): Promise<void>;
    thawTab(tab: number): Promise<number>;
    throttleTab(tab: number, everyMs: number): Promise<void>;
    closeTab(tab: number): Promise<void>;
  }
}
