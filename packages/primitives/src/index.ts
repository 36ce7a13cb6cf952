export {
  compareBytes,
  concatBytes,
  decodeHex,
  decodeUtf8,
  encodeHex,
  encodeUtf8,
  equalBytes,
} from "./bytes.ts";
export { abortable, Cleanup, onAbort } from "./cleanup.ts";
export {
  type Codec,
  type CodecErrorCode,
  codecDepthMax,
  jsonCodec,
  rawCodec,
} from "./codec/codec.ts";
export { superjsonCodec } from "./codec/superjson.ts";
export {
  checkDefinition,
  checkInteger,
  checkRepeatable,
  checkSchemas,
  checkStrings,
  checkType,
  fail,
  type Infer,
  InvariantError,
  invariant,
  isMosaikError,
  MosaikError,
  type MosaikErrorInit,
  ok,
  type Result,
  type Schema,
  type SchemaErrorCode,
  validate,
} from "./error.ts";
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
  defineMessage,
  type MessageDefinition,
  type MessageErrorCode,
  openSigned,
  type Signed,
  type SignedErrorCode,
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
export { checkDefineArguments, checkOptions, type OptionNames } from "./options.ts";
export {
  type Clock,
  ClockSteps,
  createLogger,
  every,
  jitter,
  type LogFacts,
  type Logger,
  type LogLevel,
  type Random,
  RateLimit,
  randomInteger,
  type SwitchableLogger,
  sample,
  sanitizeJson,
  sanitizeText,
  seededRandom,
  silentLogger,
  type Timer,
} from "./ports.ts";
export { BoundedQueue, EventStream, type EventStreamInit } from "./queues.ts";
export { hashText, rendezvousScore } from "./rendezvous.ts";
export { SharedBuffer } from "./shared-buffer.ts";
export {
  checkTrace,
  decodeTrace,
  encodeTrace,
  type TraceContext,
  traceBytesMax,
} from "./trace-context.ts";
export {
  type Condition,
  type ConditionErrorCode,
  condition,
  type Watch,
  WatchSource,
} from "./watch.ts";
