import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { withSources } from "@mosaik/simulator/plant";

/** The result of the search for a planted bug. */
export interface Hunted {
  readonly name: string;
  readonly bug: string;
  readonly violation: string | undefined;
  /** The steps that led to it. */
  readonly path: readonly string[];
  readonly states: number;
  readonly seconds: number;
}

const run = promisify(execFile);
const program = fileURLToPath(new URL("main.ts", import.meta.url));

/**
 * Explores the world of a planted bug in a separate process, since sources are patched while they
 * are loaded.
 */
export async function hunt(name: string, statesMax?: number): Promise<Hunted> {
  const flags = ["--max-old-space-size=12000", "--conditions=mosaik-source"];
  const states = statesMax === undefined ? [] : ["--states", `${statesMax}`];
  const args = [...flags, program, "--planted", name, ...states];
  const { stdout } = await run(process.execPath, args, { env: withSources() });
  return JSON.parse(stdout) as Hunted; // as that process says it
}
