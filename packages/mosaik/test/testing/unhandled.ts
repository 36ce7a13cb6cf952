import { onTestFinished } from "vitest";

/** Vitest leaves unhandled rejections to a listener of the test, if there is one. */
export function nextUnhandled(): Promise<unknown> {
  return new Promise((resolve) => {
    process.on("unhandledRejection", resolve);
    onTestFinished(() => void process.off("unhandledRejection", resolve));
  });
}
