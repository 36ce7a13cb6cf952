import { defaultSpace, isSpaceName } from "./names.ts";

const defaultName = "mosaik/keyspace";

/**
 * The name of the state machine of a space, under which tools show its group: `mosaik/keyspace`, or
 * `mosaik/keyspace/SPACE` outside the default space. The id of the group is derived from it.
 */
export function keyspaceMachineName(space: string): string {
  return space === defaultSpace ? defaultName : `${defaultName}/${space}`;
}

/** The space whose state machine has this name, or `undefined` for a machine of the application. */
export function spaceOfMachine(name: string): string | undefined {
  if (name === defaultName) return defaultSpace;
  const space = name.slice(defaultName.length + 1);
  return isSpaceName(space) && name === keyspaceMachineName(space) ? space : undefined;
}
