import type { Machine, Process } from "@mosaik/simulator";

/** The process of a machine that the story needs to be running. */
export function processOf({ name, process }: Machine): Process {
  if (process === undefined) throw new Error(`${name} does not run`);
  return process;
}
