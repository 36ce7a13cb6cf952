import { builtPage } from "../../server/build.ts";

/** Builds the page before the workers start, so that they do not build it at the same time. */
export async function setup(): Promise<void> {
  await builtPage();
}
