import { defineMessage } from "@mosaik/primitives";
import { defineProtocol, type Link } from "@mosaik/transport";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import * as v from "valibot";
import { functionsPerLinkMax, itemsWindowBytes, valueBytesMax } from "./config.ts";
import { type CallFrame, decodeCallFrame, frameOverheadBytes } from "./frames.ts";

const bytes = (min: number, max: number) =>
  v.pipe(
    v.custom<Uint8Array>((input) => input instanceof Uint8Array, "not bytes"),
    v.minLength(min),
    v.maxLength(max),
  );

/** First message from caller to handler: the caller's signed catalog entry, which `allow` needs. */
const Hello = v.object({
  kind: v.literal("hello"),
  entry: bytes(1, 32 * 1024),
  // COMPAT(9b0124bb5): its handlers send `finishing` only if this is set.
  readsFinishing: v.optional(v.literal(true)),
  /** Always `outputWindowBytesMax`. */
  // COMPAT(9b0124bb5): its handlers grow the window of a streamed output only up to this many bytes.
  outputWindow: v.optional(v.pipe(v.number(), v.integer(), v.minValue(itemsWindowBytes))),
});

const formName = v.pipe(v.string(), v.maxLength(64));

/**
 * Assigns a number to a function on this link, counting from 0. Calls refer to the function by that
 * number, until it is assigned to another function.
 */
const Use = v.object({
  kind: v.literal("use"),
  slot: v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(functionsPerLinkMax - 1)),
  function: bytes(32, 32),
  codec: v.pipe(v.string(), v.minLength(1), v.maxLength(64)),
  /** The packed form in which the caller can send the input, once the handler has answered with `reads`. */
  inputForm: v.optional(formName),
  /** The packed form in which the handler may send the output of these calls. */
  outputForm: v.optional(formName),
});

/**
 * From handler to caller, only after a `use` with this `inputForm`: the handler reads inputs of this function in this
 * form for as long as the link lives, even if it comes to serve the function with another schema.
 */
const Reads = v.object({ kind: v.literal("reads"), function: bytes(32, 32), form: formName });

/**
 * Tells the caller that the handler's node is closing. The handler answers the calls that it has,
 * and refuses further calls. The caller closes the link once it has all answers, so that no call is
 * in flight at that point.
 */
const Leaving = v.object({ kind: v.literal("leaving") });

/**
 * From handler to caller: a leader has stopped serving this function as planned, and finishes the calls that it has. They
 * stay here, even if a later leader offers the function.
 */
const Finishing = v.object({ kind: v.literal("finishing"), function: bytes(32, 32) });

const time = v.pipe(v.number(), v.finite());

/** From caller to handler: asks for its clock. `askedAt` is the caller's own monotonic time, in milliseconds. */
const ReadClock = v.object({ kind: v.literal("read-clock"), askedAt: time });

/**
 * From handler to caller: its monotonic clock in milliseconds, in which the caller states deadlines. It is the first
 * message of a link, the answer to `read-clock` (with its `askedAt`), and precedes the refusal of an expired call.
 */
const Clock = v.object({ kind: v.literal("clock"), now: time, askedAt: v.optional(time) });

const FunctionMessage = v.variant("kind", [
  Hello,
  Use,
  Reads,
  Leaving,
  Finishing,
  ReadClock,
  Clock,
]);

/** A message between a caller and a handler. Calls and answers travel beside them, as data frames. */
export type FunctionMessage = v.InferOutput<typeof FunctionMessage>;

/** Protocol of all calls of one peer to another. The caller opens the link and keeps it open. */
export const FunctionProtocol = defineProtocol("functions", {
  version: 2,
  // COMPAT(9b0124bb5): it speaks only version 1, whose calls lack `hasAlternative`.
  oldest: 1,
  message: defineMessage<FunctionMessage>("mosaik/functions", {
    maxBytes: 33 * 1024,
    schema: FunctionMessage,
  }),
  maxDataBytes: valueBytesMax + frameOverheadBytes,
  /** `no-capacity` means that the handler has too many links, and runs no call from this link. */
  reasons: { "no-capacity": 200 },
});

/** A link of the functions protocol. */
export type FunctionLink = Link<FunctionMessage, (typeof FunctionProtocol)["reasons"]>;

/**
 * Calls `handle` with each of the frames that arrived together, until it returns false. Returns
 * false if `handle` did, or if a frame is malformed.
 */
export function readCallFrames(
  frames: Uint8Array,
  count: number,
  handle: (frame: CallFrame) => boolean,
): boolean {
  let at = 0;
  for (let index = 0; index < count; index++) {
    const from = at + frameHeaderBytes;
    at = from + frameLength(frames, at);
    const frame = decodeCallFrame(frames, from, at);
    if (frame === undefined || !handle(frame)) return false;
  }
  return true;
}
