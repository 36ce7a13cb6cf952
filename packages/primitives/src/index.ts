/**
 * The basic types of mosaik: errors, ids, codecs, schemas, logging, metrics and watched values.
 *
 * `mosaik` re-exports what applications need. Import this package directly if you write a service of your own.
 *
 * @module
 */

export type { ChangeStream } from "./async/change-stream.ts";
export { type Condition, condition, type Watch, WatchSource } from "./async/watch.ts";
export { cborCodec } from "./codec/cbor.ts";
export { type Codec, type CodecOption, jsonCodec, rawCodec } from "./codec/codec.ts";
export { superjsonCodec } from "./codec/superjson.ts";
export {
  fail,
  type Infer,
  InvariantError,
  isMosaikError,
  MosaikError,
  ok,
  type Result,
  type Schema,
  type SchemaOption,
} from "./error.ts";
export type { ErrorCode, ErrorDetail } from "./error-codes.ts";
export { PermanentError, RetryLaterError, type RetryLaterOptions } from "./handler-errors.ts";
export {
  type Digest,
  decodeId,
  digest,
  encodeId,
  type GroupId,
  type NetworkId,
  networkId,
  type PeerId,
  peerId,
  type StreamId,
  shortId,
  streamId,
} from "./identity/ids.ts";
export type { Ed25519, Identity, StoredIdentity } from "./identity/keys.ts";
export { defineMessage, type MessageDefinition } from "./message.ts";
export { type Random, seededRandom } from "./random.ts";
export {
  createLogger,
  type LogFacts,
  type Logger,
  type LogLevel,
  type SwitchableLogger,
  silentLogger,
} from "./telemetry/log.ts";
export type { LogDestination } from "./telemetry/log-adapter.ts";
export {
  type Counter,
  defineMetric,
  type Gauge,
  type Histogram,
  type Meter,
  type MeterRegistry,
  type MeterScope,
  type Metric,
} from "./telemetry/meter.ts";
export type { Span, SpanDescription, TraceContext, Tracer } from "./telemetry/tracer.ts";
export type { Clock, Timer } from "./time/clock.ts";
