export {
  createAdapter,
  type SocketIoAdapterOptions,
  type SocketIoNode,
} from "./create-adapter.ts";
