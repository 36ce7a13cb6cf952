import type { Page } from "playwright";
import { expect } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { checkedThemes, picture } from "./rig.ts";

const windowHeight = 860;
/** The smallest size of a font that counts as readable, in pixels on the screen. */
export const readablePx = 11;

/** The frame of the graph on the Overview. */
export const graphOf = (page: Page) => page.getByRole("region", { name: "Data flow" });

/** The rectangles of the boxes, or of other parts of the graph, in pixels from the corner of their frame. */
export function boxesOf(page: Page, parts = ".box") {
  return graphOf(page).evaluate((frame, selector) => {
    const corner = frame.getBoundingClientRect();
    return [...frame.querySelectorAll(selector)].map((box) => {
      const { x, y, width, height } = box.getBoundingClientRect();
      const [left, top] = [Math.round(x - corner.x), Math.round(y - corner.y)];
      return { left, top, right: left + Math.round(width), bottom: top + Math.round(height) };
    });
  }, parts);
}

/** The size of the smallest font in any box, in pixels on the screen. */
export function smallestNameOf(page: Page): Promise<number> {
  return graphOf(page).evaluate((frame) => {
    const sizes = [...frame.querySelectorAll(".box > *")].map((line) => {
      const scale = line.closest("foreignObject")?.getScreenCTM()?.a ?? 0;
      return scale * Number.parseFloat(getComputedStyle(line).fontSize);
    });
    return sizes.length === 0 ? 0 : Math.min(...sizes);
  });
}

/**
 * Checks in both themes, on a phone and on a wide screen, that the graph fits with its marks, that no boxes overlap,
 * and that its names are readable. The phone scrolls along the graph, and may need zooming for a wide one.
 */
export async function expectTidy(page: Page, name: string): Promise<void> {
  const graph = graphOf(page);
  for (const [form, width] of Object.entries({ phone: 390, wide: 1_360 })) {
    await page.setViewportSize({ width, height: windowHeight });
    for (const theme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme: theme });
      await page.evaluate(() => new Promise(requestAnimationFrame));
      const frame = (await graph.boundingBox()) ?? expect.unreachable();
      expect(frame.x + frame.width).toBeLessThanOrEqual(width);
      if (form === "wide") expect(frame.height).toBeLessThan(windowHeight);
      const outside = (await boxesOf(page, ".box, .problem-mark")).filter(
        ({ left, top, right, bottom }) =>
          left < 0 || top < 0 || right > frame.width || bottom > frame.height,
      );
      const boxes = await boxesOf(page);
      const overlapping = boxes.filter((a) =>
        boxes.some(
          (b) =>
            a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom,
        ),
      );
      expect({ outside, overlapping }).toEqual({ outside: [], overlapping: [] });
      await graph.scrollIntoViewIfNeeded();
      await picture(page, `${name}-${form}-${theme}`);
      if (form === "wide" && checkedThemes.includes(theme))
        expect(await findSerious(page, theme)).toEqual([]);
    }
    if (form === "phone") for (const _ of [1, 2]) await graph.press("+");
    expect(await smallestNameOf(page)).toBeGreaterThanOrEqual(readablePx);
    await graph.press("0");
  }
}
