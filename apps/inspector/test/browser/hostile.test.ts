import { expect, it } from "vitest";
import { hostileFacts, hostileTexts, idOf } from "./hostile.ts";
import { useRig } from "./rig.ts";

const rig = useRig();

/** What hostile text has done to the page. It runs in the browser. */
function findHarm() {
  const main = document.getElementById("main");
  return {
    hasRun: "pwned" in globalThis,
    elements: main?.querySelectorAll("img, iframe, script, object, [onload]").length,
    links: [...document.links].filter(({ protocol }) => protocol !== "http:").length,
    invisible: document.body.textContent.match(/.{0,30}(?:\p{Cf}|[^\P{Cc}\n]).{0,30}/u)?.[0],
    isTooWide: document.documentElement.scrollWidth > innerWidth,
  };
}

it("whatever peers say, in every field, is only ever text and stays in its place", async () => {
  const { page, faults } = await rig.show(hostileFacts(hostileTexts));
  page.on("dialog", (dialog) => void dialog.dismiss());

  /** Looks at a screen once it shows a text, which proves that the peers' words have reached it. */
  const check = async (query: string, text: string): Promise<void> => {
    await page.evaluate(async (address) => {
      history.pushState(null, "", address);
      dispatchEvent(new PopStateEvent("popstate"));
      await new Promise(requestAnimationFrame); // The screen before may show the same text.
    }, query);
    await expect.poll(() => page.locator("main").textContent(), { message: query }).toContain(text);
    expect
      .soft(await page.evaluate(findHarm), query)
      .toEqual({ hasRun: false, elements: 0, links: 0, invisible: undefined, isTooWide: false });
  };

  const lists = ["overview", "topology", "node", "streams", "functions", "storage", "events"];
  for (const screen of [...lists, "metrics"]) await check(`?s=${screen}`, "gnp.exe");
  const details = { node: "Identity", streams: "All streams", functions: "All functions" };
  for (const [screen, text] of Object.entries(details)) {
    for (const [number, said] of hostileTexts.entries()) {
      // The server leaves out a section that has such a key.
      const isLeftOut = screen !== "node" && (said === "__proto__" || said === "constructor");
      if (!isLeftOut) await check(`?s=${screen}&sel=${idOf(number)}`, text);
    }
  }
  expect(faults).toEqual([]);
  await page.context().close();
});
