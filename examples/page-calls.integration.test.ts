import { fileURLToPath } from "node:url";
import { chromium } from "playwright";
import { afterEach, test } from "vitest";
import { chromiumFlags, findChromium } from "../tooling/scripts/browser/chromium.ts";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./page-calls.ts", import.meta.url));
const executablePath = findChromium();

afterEach(killExamples);

test.skipIf(executablePath === undefined)(
  "a page finds the node that serves the function, and shows its answer",
  async () => {
    const server = startExample(file, []);
    const [, url = ""] = await server.said(/open (\S+)\n/);
    const browser = await chromium.launch({
      args: chromiumFlags,
      ...(executablePath && { executablePath }),
    });
    try {
      const page = await browser.newPage();
      await page.goto(url);
      await page.getByText("a nail costs 4 cents").waitFor({ timeout: 0 });
      await server.said(/page@\S+\/[0-9a-f]{4} asks for the price of a nail\n/);
    } finally {
      await browser.close();
    }
  },
);
