import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { encodeHex } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { Page } from "playwright";
import { beforeAll, expect, onTestFinished } from "vitest";
import { findSerious } from "../../../../tooling/scripts/browser/accessibility.ts";
import { findUnclear } from "./clarity.ts";
import {
  checkedThemes,
  home,
  isPictured,
  picture,
  type Server,
  startProgram,
  startServer,
  useRig,
} from "./rig.ts";

/** The network of `shop.ts` with an inspector. */
export interface Shop {
  /** Has the shop carry out commands, one after the other. */
  tell(...commands: string[]): Promise<void>;
  /** Opens the page at a query until the test ends. The test fails if anything breaks in the page. */
  open(query?: string): Promise<Page>;
  /** Sends a signal to the process of `mosaik inspect`. */
  signalServer(signal: NodeJS.Signals): void;
}

/** Runs a shop for the tests of a file. */
export function useShop(env: object = {}): Shop {
  const rig = useRig();
  let server: Server;
  let shop: ReturnType<typeof startProgram>;
  beforeAll(async () => {
    const key = crypto.getRandomValues(new Uint8Array(32));
    writeFileSync(join(home, "shop.key"), encodeHex(key));
    shop = startProgram(join(import.meta.dirname, "shop.ts"), [ed25519.identity(key).peer], env);
    const [seed] = await once(shop.lines, "line");
    server = await startServer([
      "--network",
      "shop",
      "--seed",
      String(seed),
      "--authority-key",
      "shop.key",
    ]);
    return () => {
      server.child.kill("SIGKILL");
      shop.child.kill("SIGKILL");
    };
  });
  return {
    async tell(...commands) {
      for (const command of commands) {
        shop.child.stdin.write(`${command}\n`);
        await once(shop.lines, "line");
      }
    },
    async open(query = "") {
      const { page, faults } = await rig.open(server.url + query);
      onTestFinished(async () => {
        await page.context().close();
        expect(faults).toEqual([]);
      });
      return page;
    },
    signalServer: (signal) => void server.child.kill(signal),
  };
}

/** Presses a button and confirms its action. Returns the text of the confirmation. */
export async function act(page: Page, name: string): Promise<string> {
  await page.getByRole("button", { name, exact: true }).click();
  const dialog = page.getByRole("dialog");
  const text = (await dialog.textContent()) ?? "";
  await dialog.getByRole("button", { name: /^Yes, / }).click();
  return text;
}

/** Waits until the job on the screen is in a state. */
export function untilState(page: Page, state: string): Promise<void> {
  return page.getByTestId("state").filter({ hasText: state }).waitFor();
}

/** What is wrong with the look of the page, on a wide screen and on a phone. It also takes the pictures of that name. */
export async function flawsOf(page: Page, name: string): Promise<string[]> {
  const flaws = await findUnclear(page);
  for (const [form, size] of [
    ["-phone", { width: 390, height: 1_600 }],
    ["", { width: 1_280, height: 900 }],
  ] as const) {
    await page.setViewportSize(size);
    const cutOff = await page
      .locator("main, main .table, main .card, main .timeline")
      .evaluateAll((parts) =>
        parts
          .filter((part) => part.scrollWidth > part.clientWidth)
          .map((part) => part.className || "main"),
      );
    flaws.push(...cutOff.map((part) => `${part} is cut off at ${size.width} pixels`));
    for (const theme of ["light", "dark"] as const) {
      const isChecked = form === "" && checkedThemes.includes(theme);
      if (!isChecked && !isPictured) continue;
      await page.emulateMedia({ colorScheme: theme });
      await picture(page, `${name}${form}-${theme}`);
      if (isChecked) flaws.push(...(await findSerious(page, theme)));
    }
  }
  return flaws;
}
