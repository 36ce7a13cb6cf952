import type { Message } from "../raft/messages.ts";
import type { Frame } from "./frames.ts";

type FrameName = Exclude<Frame["kind"], "raft"> | `raft:${Message["kind"]}`;

/**
 * What a bonded observer is to this node. A `writer` may submit commands. A `reader` may not, and is not trusted to
 * follow the protocol.
 */
export type SenderRole = "writer" | "reader";

/** What an observer needs in order to follow the state. None of it changes what another node holds or believes. */
const toFollow: readonly FrameName[] = [
  "raft:follow",
  "read",
  "snapshot-fetch",
  "snapshot-progress",
];

/** The frames that each kind of observer may send. A new kind of frame is refused until it is listed here. */
const allowed: Record<SenderRole, ReadonlySet<FrameName>> = {
  reader: new Set(toFollow),
  writer: new Set([...toFollow, "raft:hello", "leave", "submit", "configure", "transfer"]),
};

/**
 * Every observer sends these, so they do not cost a reader its bond. But they must not be believed: a hello that claims
 * another instance of the group could make a member give up its state.
 */
const ignoredOfReaders: ReadonlySet<FrameName> = new Set(["raft:hello", "leave"]);

/** Decides what becomes of a frame from an observer in a role. `refuse` ends the bond. */
export function judgeFrame(frame: Frame, role: SenderRole): "take" | "ignore" | "refuse" {
  const name: FrameName = frame.kind === "raft" ? `raft:${frame.message.kind}` : frame.kind;
  if (allowed[role].has(name)) return "take";
  return ignoredOfReaders.has(name) ? "ignore" : "refuse";
}
