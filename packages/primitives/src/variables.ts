import { MosaikError } from "./error.ts";

/** Environment variables by name, such as `process.env`. */
type Variables = Readonly<Record<string, string | undefined>>;

/** A shell removes the quotes around a value, but `docker run --env-file` and `set` on Windows keep them. */
const quoted = /^(["']).*\1$/s;

/** The variables whose data is stored under their exact value, with the option that each stands for. */
const storageNames: Readonly<Record<string, "network" | "dir">> = {
  MOSAIK_NETWORK: "network",
  MOSAIK_DIR: "dir",
};

/** Removes the byte order mark that `node --env-file` leaves in the first name of a file, with an `export` behind it. */
export function variableName(key: string): string {
  return key.replace(/^\uFEFF\s*(export\s+)?/, "");
}

/**
 * Reads an environment variable, without the white space around it. An empty variable counts as not set. So does a
 * blank one, unless it protects the node: that gives `""`, which the caller refuses.
 *
 * @throws `INVALID_CONFIG` if the value is in quotes, or if {@link checkStorageName} refuses it.
 */
export function readVariable(env: Variables, name: string): string | undefined {
  const raw = env[name] ?? env[Object.keys(env).find((key) => variableName(key) === name) ?? name];
  if (!raw) return undefined;
  const option = storageNames[name];
  if (option !== undefined) checkStorageName(name, option, raw);
  const text = raw.trim();
  if (quoted.test(text))
    throw new MosaikError("INVALID_CONFIG", `${name} has quotes around its value: remove them`);
  return text !== "" || /^MOSAIK_(SECRET|READ_KEY|ADMIT)/.test(name) ? text : undefined;
}

/**
 * Refuses a network's name or a folder with white space or quotes around it. Removing them would hide the data that may
 * be stored under that name. Code and config files may still give it, because there it is written on purpose.
 *
 * @param source - the variable or the flag that has the value.
 * @throws `INVALID_CONFIG`.
 */
export function checkStorageName(source: string, option: "network" | "dir", text: string): void {
  const hasSpace = text.trim() !== text;
  // No data is stored under the text of an invite, and it may hold a secret.
  const isInvite = option === "network" && /^[\s"']*mosaik:/.test(text);
  if (isInvite || !(hasSpace || quoted.test(text))) return;
  const exact = JSON.stringify(text).replace(
    /\s/g,
    (space) => `\\u${space.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  const rename = option === "dir" ? "stop the node and rename the folder too, or " : "";
  throw new MosaikError(
    "INVALID_CONFIG",
    `${source} is ${exact}: remove the ${hasSpace ? "white space" : "quotes"} around it. ` +
      `To keep data that is already stored under this name, ${rename}leave ${source} out and ` +
      `put {"${option}":${exact}} into mosaik.config.json for the command line, and into the defaults of optionsFromEnv() for a program`,
  );
}
