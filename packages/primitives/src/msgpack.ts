/**
 * The MessagePack codec, {@link msgpackCodec}. It has its own entry point so that only the programs that use it load
 * its library.
 *
 * @module
 */

export { msgpackCodec } from "./codec/msgpack.ts";
