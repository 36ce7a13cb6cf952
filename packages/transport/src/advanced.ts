// For services that tell others how far this node is.
export {
  decodeCoordinate,
  encodeCoordinate,
  estimateRoundTripMs,
  type NetworkCoordinate,
} from "./connections/coordinates.ts";
export { replyOf } from "./connections/reply.ts";
export { type Revocation, signRevocation, ticketId } from "./connections/revocations.ts";
// For services that decide about peers.
export { Decisions, endOf } from "./decisions.ts";
// For services that send raw data beside messages: the format of data frames.
export {
  type FrameKind,
  frame,
  frameHeaderBytes,
  frameKinds,
  frameLength,
  writeFrameHeader,
} from "./framing.ts";
// For a rendezvous in public, whose records come from the secret.
export { checkSecrets } from "./secrets.ts";
