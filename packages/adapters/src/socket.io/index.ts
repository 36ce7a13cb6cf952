/**
 * {@link createAdapter} connects several Socket.IO servers, so that a broadcast reaches the clients
 * of all of them. It replaces `@socket.io/redis-adapter`.
 *
 * @module
 */
export {
  createAdapter,
  type SocketIoAdapterOptions,
  type SocketIoNode,
} from "./create-adapter.ts";
