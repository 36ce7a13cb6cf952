/**
 * Direct connections to and between browsers. Install `@libp2p/webrtc`, and pass
 * the result of that function to `createNode` at both ends.
 *
 * @module
 */

export {
  createWebRtcCertificate,
  type IceServer,
  type WebRtc,
  type WebRtcCertificate,
  type WebRtcOptions,
  type WebRtcTransports,
  webrtc,
} from "@mosaik/transport/webrtc";
