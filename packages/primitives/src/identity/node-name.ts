// A node's name travels in its tags, so every peer and tool that has its catalog entry knows it.

const namePrefix = "name=";
const processPrefix = "process=";

/** The longest default name without its digits, in characters. A given name is only limited by its tag. */
const processLengthMax = 40;
/** The longest script in a default name, in characters. The rest is left for the host. */
const scriptLengthMax = 16;

/** Parts of a script's path that say nothing about the program. */
const genericParts = /^(index|main|bin|src|dist|build|lib|out|\..*|)$/;

/** Returns the name in a node's `name=…` tag, if it has one. Unlike a default name, it survives a new identity. */
export function givenName(tags: Iterable<string>): string | undefined {
  return tagValue(tags, namePrefix);
}

/**
 * Returns the name of a node: its `name=…` tag, or else a default name such as `api@web-1/3fa9`. The digits are the
 * start of its id, and tell apart the processes of one script on one host. A simulated node has no default name.
 */
export function nodeName(tags: Iterable<string>, peer: string): string | undefined {
  const all = [...tags];
  const process = tagValue(all, processPrefix)?.slice(0, processLengthMax);
  return givenName(all) ?? (process && `${process}/${peer.slice(0, 4)}`);
}

/**
 * The tag of a tool, such as a command or an inspector. Tools only visit a network, so they make no events and no
 * problems, and are not counted as its nodes. The tag grants no rights. It is not a plain word such as `inspector`,
 * because an application might choose that word for a role, and would never hear that such a node has crashed.
 */
export const toolTag = "mosaik=tool";

/** True if the tags of a node include {@link toolTag}. */
export function isTool(tags: Iterable<string>): boolean {
  return [...tags].includes(toolTag);
}

/** True for a tag that {@link nodeName} reads. */
export function isNameTag(tag: string): boolean {
  return tag.startsWith(namePrefix) || tag.startsWith(processPrefix);
}

/** Returns the tag of a default name, such as `process=api@web-1` for `/app/src/api.ts` on `web-1.example.com`. */
export function processTag({ script, host }: ProcessFacts): string {
  const parts = script.replace(/\.[cm]?[jt]sx?$/, "").split(/[\\/]/);
  const program = parts.findLast((part) => !genericParts.test(part)) ?? "node";
  const machine = /^[\d.]+$/.test(host) ? host : host.replace(/\..*/, "");
  const plain = (text: string): string => text.replaceAll(/[^\w.-]/g, "-");
  const name = `${plain(program).slice(0, scriptLengthMax)}@${plain(machine) || "unknown"}`;
  return `${processPrefix}${name.slice(0, processLengthMax)}`;
}

/** Returns a tag without the host of a default name, since a node's replacement may run elsewhere. */
export function withoutHost(tag: string): string {
  return tag.startsWith(processPrefix) ? tag.replace(/@.*/, "") : tag;
}

/** What a default name is made from. Each field is empty if it is not known. */
export interface ProcessFacts {
  /** The path of the program's main script. */
  readonly script: string;
  readonly host: string;
}

function tagValue(tags: Iterable<string>, prefix: string): string | undefined {
  return [...tags].find((tag) => tag.startsWith(prefix) && tag !== prefix)?.slice(prefix.length);
}
