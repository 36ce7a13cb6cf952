import type { Page } from "playwright";

/**
 * Finds what could mislead an operator on the present screen: buttons that share a name, times without a zone, and
 * dangerous buttons that stand among the others. The headers by which tables are sorted do not count as buttons.
 */
export function findUnclear(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const found: string[] = [];
    const buttons = [...document.querySelectorAll<HTMLElement>("button, [role=button]")].filter(
      (button) => button.checkVisibility() && button.closest("thead") === null,
    );
    const visibleNames = buttons.map((button) => button.textContent.trim());
    const accessibleNames = buttons.map((button, at) => button.ariaLabel ?? visibleNames[at]);
    for (const names of [visibleNames, accessibleNames]) {
      const repeated = names.filter((name, at) => name !== "" && names.indexOf(name) !== at);
      found.push(...repeated.map((name) => `several buttons are named "${name}"`));
    }
    for (const button of buttons) {
      if (button.matches(".danger") && button.closest(".danger-zone, dialog") === null)
        found.push(`the dangerous button "${button.textContent}" does not stand apart`);
    }

    const timeWithoutZone = /(?<![\d:])\d\d:\d\d:\d\d(?![\d:.]*(Z| UTC))/;
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
      const { parentElement, textContent } = texts.currentNode;
      // An application's own text is shown as it is, and a chart names its zone once.
      if (parentElement === null || parentElement.closest(".safe-text, code, pre")) continue;
      if (parentElement.closest("figure")?.textContent.includes("UTC")) continue;
      if (timeWithoutZone.test(textContent ?? "")) found.push(`"${textContent}" has no time zone`);
    }
    return [...new Set(found)];
  });
}
