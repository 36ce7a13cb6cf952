import { shortenNames } from "@mosaik/primitives/internal";
import { nameLengths, tagLengthMax } from "../../model/identity.ts";
import { sanitize } from "../../model/sanitize.ts";
import { type Box, endsIn } from "./diagram.ts";
import type { NodeEnd, Note } from "./flows.ts";
import { isMissing } from "./missing.ts";

/** The most nodes that a box names, and the most groups. */
const namesMax = 4;
const groupsMax = 3;

/** The text of a box. */
export interface Lines {
  /** What it is, such as `queue`, or the role of a lone node. It may be empty. */
  readonly kind: string;
  readonly title: string;
  /** The state of a channel, or the groups of the nodes. */
  readonly notes: readonly Note[];
  /** The nodes that it names if it has several, and the number of the others. */
  readonly named: readonly { readonly node: NodeEnd; readonly text: string }[];
  readonly more: number;
  /** The longest names of its nodes. Which nodes are named depends on which are missing, and the width must not. */
  readonly longest: readonly string[];
}

type Shorten = (name: string) => string;

/** Returns a function that shortens the names in a drawing, so that different names stay different. */
export function shortenerOf(boxes: readonly Box[]): Shorten {
  const safe = (name: string): string => sanitize(name, 2 * tagLengthMax);
  const names = boxes
    .flatMap(endsIn)
    .flatMap((end) =>
      end.kind === "node" ? [end.name, end.program, ...(end.groups ?? [])] : [end.name],
    );
  const shortened = shortenNames(names.map(safe), nameLengths.usual);
  return (name) => shortened.get(safe(name)) ?? safe(name);
}

/** The lines of a box: what it is, its title, and the nodes in it if there are several. */
export function linesOf(box: Box, shorten: Shorten): Lines {
  const nothing = { notes: [], named: [], more: 0, longest: [] };
  if ("channel" in box) {
    const { kind, name, notes = [] } = box.channel;
    return { ...nothing, kind, title: shorten(name), notes };
  }
  if ("folded" in box) {
    const [{ kind, name }] = box.folded;
    const title = `${box.folded.length} ${kind}s ▸`;
    return { ...nothing, kind: `${shorten(name)} and others`, title };
  }
  const { nodes } = box;
  const [{ part, name, program, role }] = nodes;
  const unseen = nodes.filter(({ state }) => state === "unseen").length;
  const hidden = unseen === nodes.length ? "not inspected" : `${unseen} not inspected`;
  // The title of several nodes is their role already.
  const showsRole = nodes.length === 1 && role !== undefined && role !== name;
  const what = part ?? (showsRole ? shorten(role) : undefined);
  const kind = [what, unseen > 0 ? hidden : undefined].filter(Boolean).join(", ");
  const notes = groupNotesOf(nodes, shorten);
  if (nodes.length === 1) return { ...nothing, kind, title: shorten(name), notes };
  const missingFirst = nodes.toSorted((a, b) => Number(isMissing(b)) - Number(isMissing(a)));
  const named = nodes.length > namesMax ? missingFirst.slice(0, namesMax - 1) : nodes;
  const names = nodes.map((node) => shorten(node.name));
  return {
    kind,
    title: `${shorten(program)} × ${nodes.length}`,
    notes,
    named: named.map((node) => ({ node, text: shorten(node.name) })),
    more: nodes.length - named.length,
    longest: names.sort((a, b) => b.length - a.length).slice(0, namesMax),
  };
}

function groupNotesOf(nodes: readonly NodeEnd[], shorten: Shorten): Note[] {
  const all = [...new Set(nodes.flatMap(({ groups = [] }) => groups))].sort();
  const named = all.length > groupsMax ? all.slice(0, groupsMax - 1) : all;
  const texts = named.map((name) => `in group ${shorten(name)}`);
  if (named.length < all.length) texts.push(`and in ${all.length - named.length} more groups`);
  return texts.map((text) => ({ text, isBad: false }));
}
