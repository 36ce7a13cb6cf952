/**
 * Checks that the JavaScript runtime is recent enough for mosaik. This entry point imports nothing, so it also loads
 * on runtimes that cannot load the rest.
 *
 * @module
 */

/** The oldest version of Node that runs mosaik. */
const oldest = { major: 22, minor: 18 };

/**
 * Returns a sentence for the user if the JavaScript runtime is too old for mosaik, and otherwise
 * `undefined`.
 */
export function runtimeFault(
  version: string | undefined = globalThis.process?.versions?.node,
): string | undefined {
  if (version === undefined) return undefined; // a browser
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major > oldest.major || (major === oldest.major && minor >= oldest.minor)) return undefined;
  return `mosaik needs Node ${oldest.major}.${oldest.minor} or newer; this is ${major}.${minor}`;
}
