import type { PrintFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { Printer } from "../output/printer.ts";
import { version } from "../version.ts";

/** Prints the versions of mosaik and Node.js, and the platform. */
export function printVersion(environment: Environment, options: PrintFlags): void {
  const platform = `${process.platform}-${process.arch}`;
  const facts = { mosaik: version, node: process.versions.node, platform };
  const line = `mosaik ${facts.mosaik}, Node.js ${facts.node}, ${platform}`;
  new Printer(environment, options, "value").one(facts, () => [[{ text: line }]], version);
}
