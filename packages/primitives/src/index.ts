/**
 * The types and helpers that all mosaik packages share: errors, ids, codecs, schemas, logging, metrics, watched values,
 * and small tools for timeouts, retries and queues.
 *
 * `mosaik` re-exports what applications need. Import this package directly if you write a service of your own.
 *
 * @module
 */

/// <reference path="./planted-bug.d.ts" />

export { type AsyncVariable, createAsyncVariable } from "./async-variable.ts";
export { type BackoffPolicy, backoffMs } from "./backoff.ts";
export { type BatchLimits, inBatches } from "./batches.ts";
export { BufferPool, type BufferSize, SharedBuffer } from "./buffer-pool.ts";
export {
  compareBytes,
  concatBytes,
  decodeHex,
  decodeUtf8,
  encodeHex,
  encodeUtf8,
  equalBytes,
  formatBytes,
} from "./bytes.ts";
export { abortable, Cleanup, isPromise, onAbort } from "./cleanup.ts";
export { type Clock, ClockSteps, every, type Timer } from "./clock.ts";
export { type Binary, isBinary, viewBytes } from "./codec/binary.ts";
export { encodeBorrowed, keepBorrowed } from "./codec/borrowed.ts";
export { cborCodec } from "./codec/cbor.ts";
export { type Codec, codecDepthMax, jsonCodec, rawCodec } from "./codec/codec.ts";
export { superjsonCodec, superjsonText, writeSuperjson } from "./codec/superjson.ts";
export { Deadline, type DeadlineOptions, sleep, waitAtMost } from "./deadline.ts";
export { detached } from "./detached.ts";
export {
  checkDefinition,
  checkInteger,
  checkSchemas,
  checkStrings,
  checkType,
  fail,
  type Infer,
  InvariantError,
  inspectable,
  invariant,
  isMosaikError,
  MosaikError,
  type MosaikErrorInit,
  ok,
  type Result,
  type Schema,
  type SchemaOption,
  validate,
} from "./error.ts";
export type { ErrorCode, ErrorDetail } from "./error-codes.ts";
export {
  type Digest,
  decodeId,
  digest,
  encodeId,
  type GroupId,
  isId,
  type NetworkId,
  networkId,
  type PeerId,
  peerId,
  type StreamId,
  sha256,
  shortId,
  streamId,
} from "./ids.ts";
export { formatIsoTime } from "./iso-time.ts";
export {
  type Challenge,
  deriveKey,
  type Ed25519,
  hmacSha256,
  type Identity,
  proveKey,
  type StoredIdentity,
  stretchKey,
} from "./keys.ts";
export {
  createLogger,
  type LogFacts,
  type Logger,
  type LogLevel,
  type SwitchableLogger,
  silentLogger,
} from "./log.ts";
export { adaptLogger, type LogDestination } from "./log-adapter.ts";
export {
  defineMessage,
  type MessageDefinition,
  openSigned,
  type Signed,
  signMessage,
} from "./message.ts";
export {
  type Counter,
  type Distribution,
  defineMetric,
  type Gauge,
  type Histogram,
  InMemoryMeter,
  type LabelOf,
  type Meter,
  type Metric,
  type MetricSnapshot,
  silentMeter,
  teeMeter,
} from "./meter.ts";
export {
  givenName,
  isNameTag,
  isTool,
  nodeName,
  processTag,
  toolTag,
  withoutHost,
} from "./node-name.ts";
export { microtasks, OncePerTurn } from "./once-per-turn.ts";
export {
  checkDefineArguments,
  checkOptions,
  checkVariables,
  hideOptions,
  type OptionNames,
  readTuning,
  waitOptions,
} from "./options.ts";
export { encodeOutput, prepareValue } from "./prepare-value.ts";
export { BoundedQueue, EventStream, type EventStreamInit } from "./queues.ts";
export { jitter, type Random, randomInteger, sample, seededRandom } from "./random.ts";
export { ignoreRejectionsWith } from "./rejections.ts";
export { hashText, rendezvousScore } from "./rendezvous.ts";
export { sanitizeJson, sanitizeText } from "./sanitize.ts";
export { summarizeValue } from "./summarize-value.ts";
export { TokenBucket, type TokenBucketInit } from "./token-bucket.ts";
export {
  inSpan,
  messagingSpan,
  type Span,
  type SpanDescription,
  type TraceContext,
  type Tracer,
  traceBytesMax,
} from "./tracer.ts";
export { findUnknownFields, restoreUnknownFields } from "./unknown-fields.ts";
export { copyValue, isPlainData, isSameValue, looksTheSame } from "./value-tree.ts";
export { type Condition, condition, type Watch, WatchSource } from "./watch.ts";
