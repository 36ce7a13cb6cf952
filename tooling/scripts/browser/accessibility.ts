import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { Page } from "playwright";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/**
 * The serious and critical violations that axe finds in a page, each with its first few elements.
 * The themes differ only in their colours, so only colours are checked in the dark theme.
 */
export async function findSerious(page: Page, theme: "light" | "dark"): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(axe);
  return page.evaluate(
    async (options) => {
      const { axe } = globalThis as unknown as { axe: typeof import("axe-core") };
      // By default, axe also computes a selector for every element that passes.
      const results = await axe.run({ ...options, resultTypes: ["violations"] });
      return results.violations
        .filter(({ impact }) => impact === "serious" || impact === "critical")
        .map(
          ({ id, nodes }) =>
            `${id}: ${nodes
              .map(({ html, failureSummary }) => `${html.slice(0, 160)} ${failureSummary ?? ""}`)
              .slice(0, 3)
              .join(" | ")}`,
        );
    },
    theme === "light" ? {} : { runOnly: ["color-contrast", "link-in-text-block"] },
  );
}
