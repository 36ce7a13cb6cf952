/**
 * The name of the only founder of a space, which a data node gives itself as a tag while it joins. The founder and the
 * others must use the same name, because nodes that disagree about their founders keep each other from starting a group.
 */
export const loneFounderTag = "mosaik-founder";

/** True for a tag that can be a node's role: it is not of the form `key=value`, and mosaik has not added it. */
export function isRoleTag(tag: string): boolean {
  return tag !== "" && !tag.includes("=") && !tag.startsWith(loneFounderTag);
}
