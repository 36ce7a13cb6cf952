import type { Page } from "playwright";

/**
 * Freezes a page, as a browser does with background tabs. Resolves with a function that resumes the
 * page and returns how long its timers were stopped, in milliseconds.
 *
 * It uses the debugger, because `Page.setWebLifecycleState` does not stop the timers of visible
 * pages, and pages that Playwright drives always count as visible.
 */
export async function freeze(page: Page): Promise<() => Promise<number>> {
  const watch = await page.evaluateHandle(() => {
    let [turn, longestMs] = [performance.now(), 0];
    const take = (): void => {
      const now = performance.now();
      [turn, longestMs] = [now, Math.max(longestMs, now - turn)];
    };
    const timer = setInterval(take, 10);
    return () => {
      clearInterval(timer);
      take();
      return longestMs;
    };
  });
  const session = await page.context().newCDPSession(page);
  await session.send("Debugger.enable");
  const paused = new Promise((resolve) => session.once("Debugger.paused", resolve));
  await session.send("Debugger.pause");
  await paused; // with the next line that it would run
  return async () => {
    await session.detach();
    return await watch.evaluate((end) => end());
  };
}
