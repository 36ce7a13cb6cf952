import type { TestContext } from "vitest";
import { terminalsOf } from "./terminals.ts";

/**
 * Does what "Get started" says: it kills one converter and then the other, starts the first again, and checks that the
 * display misses no reading.
 *
 * @param command - runs the program of that page.
 * @param mdnsPort - a port that no other test uses, because they all run the same network.
 */
export async function checkQuickstart(
  context: TestContext,
  command: readonly [string, ...string[]],
  mdnsPort: number,
): Promise<void> {
  const start = terminalsOf(context, command, mdnsPort);
  start("sensor");
  const first = start("converter", "1");
  const second = start("converter", "2");
  const display = start("display");
  await display.said(/reading 1 is 61 °F, says converter-\d\n/);
  await display.said(/converter-1\n/);
  await display.said(/converter-2\n/);

  /** Waits until the display has shown every reading up to a new reading from this converter. */
  async function continuesWith(name: string): Promise<void> {
    const newest = Math.max(...(display.output().match(/(?<=reading )\d+/g) ?? []).map(Number));
    for (let id = 1; ; id++) {
      const [, converter] = await display.said(new RegExp(`reading ${id} is .* says (.+)\n`));
      if (id > newest && converter === name) return;
    }
  }

  first.kill();
  await first.ended;
  await continuesWith("converter-2");

  second.kill();
  await second.ended;
  start("converter", "1");
  await continuesWith("converter-1");
}
