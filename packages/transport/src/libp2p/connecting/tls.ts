import { generateKeyPair, randomInt, sign, X509Certificate } from "node:crypto";
import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { connect, createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import { promisify } from "node:util";
import { publicKeyFromProtobuf, publicKeyToProtobuf } from "@libp2p/crypto/keys";
import {
  type AbortOptions,
  type ConnectionEncrypter,
  InvalidCryptoExchangeError,
  type MessageStream,
  type PeerId,
  type PrivateKey,
  type SecureConnectionOptions,
  type SecuredConnection,
  type StreamMuxerFactory,
  UnexpectedPeerError,
} from "@libp2p/interface";
import { peerIdFromCID } from "@libp2p/peer-id";
import type { TLSComponents } from "@libp2p/tls";
import { AbstractMessageStream, type SendResult } from "@libp2p/utils";
import { abortable, concatBytes, encodeUtf8 } from "@mosaik/primitives/internal";
import {
  Boolean as Asn1Boolean,
  BitString,
  Constructed,
  fromBER,
  GeneralizedTime,
  Integer,
  ObjectIdentifier,
  OctetString,
  Sequence,
  UTCTime,
} from "asn1js";
import type { Uint8ArrayList } from "uint8arraylist";
import { certificateBytesMax } from "../options.ts";
import { privateFields } from "../private-fields.ts";
import { coalesceWrites } from "./coalesce.ts";

/**
 * TLS 1.3 as libp2p specifies it. On a TCP socket, the TLS of Node.js reads and writes directly,
 * whereas `@libp2p/tls` passes every record through two more streams in JavaScript. Other
 * connections, such as WebSockets, use those streams.
 *
 * All connections of a node share one certificate, because creating a certificate takes longer than
 * the rest of the handshake. It is valid at any time, so that nodes connect whatever their clocks
 * say. The certificates of `@libp2p/tls` are not, so we use its handshake on no connection.
 */
export function socketTls(): (components: TLSComponents) => ConnectionEncrypter {
  return (components) => {
    let made: Promise<SecureContext> | undefined;
    const context = (): Promise<SecureContext> => {
      made ??= makeContext(components);
      return made;
    };
    const secure = async (
      isServer: boolean,
      connection: MessageStream,
      options: SecureConnectionOptions = {},
    ): Promise<SecuredConnection> => {
      const socket = socketOf(connection);
      const carrier = socket ? onSocket(connection, socket) : await onStream(connection);
      return new TlsHandshake({
        components,
        context,
        connection,
        carrier,
        isServer,
        options,
      }).run();
    };
    return {
      protocol: "/tls/1.0.0",
      secureInbound: (connection, options) => secure(true, connection, options),
      secureOutbound: (connection, options) => secure(false, connection, options),
    };
  };
}

const secureSockets = new WeakMap<MessageStream, TLSSocket>();

/** Returns the socket behind an encrypted stream, if the TLS of Node.js runs directly on TCP. */
export function tlsSocketOf(stream: MessageStream): TLSSocket | undefined {
  return secureSockets.get(stream);
}

/** Returns the TCP socket of a connection, or `undefined` if it does not run on TCP. */
function socketOf(connection: MessageStream): Socket | undefined {
  const { socket } = connection as { socket?: unknown };
  return socket instanceof Socket ? socket : undefined;
}

/** What carries the records of TLS. */
interface Carrier {
  /** Hands the bytes of the connection to `start`, including those that have arrived already. */
  begin(start: (records: Duplex) => TLSSocket): Promise<TLSSocket>;
  /** Returns the decrypted side, as libp2p expects it. */
  streamOf(secured: TLSSocket): MessageStream;
}

function onSocket(connection: MessageStream, socket: Socket): Carrier {
  privateFields("TCP connection", connection, { sendReset: "function" });
  socket.pause();
  return {
    async begin(start) {
      for (const early of (await arrived(connection)).reverse()) socket.unshift(early);
      if (socket.destroyed) throw new Error("the connection closed before the TLS handshake");
      socket.removeAllListeners("data");
      const secured = start(socket);
      // Node crashes when the socket is reset during the handshake.
      Object.assign(connection, { sendReset: () => secured.destroy() });
      return secured;
    },
    streamOf(secured) {
      const stream = new TlsStream(connection, secured);
      secureSockets.set(stream, secured);
      return stream;
    },
  };
}

async function onStream(connection: MessageStream): Promise<Carrier> {
  const { toMessageStream, toNodeDuplex } = await import("@libp2p/tls/utils"); // slow to load
  return {
    async begin(start) {
      const records = toNodeDuplex(connection);
      const secured = start(records);
      records.on("error", (error) => secured.destroy(error));
      return secured;
    },
    streamOf(secured) {
      const stream = toMessageStream(connection, secured);
      coalesceWrites(stream);
      return stream;
    },
  };
}

async function makeContext({ privateKey }: TLSComponents): Promise<SecureContext> {
  const certificate = await createCertificate(privateKey);
  return createSecureContext({ ...certificate, minVersion: "TLSv1.3", maxVersion: "TLSv1.3" });
}

const createKeyPair = promisify(generateKeyPair);

/**
 * Creates a libp2p TLS certificate for a peer and its private key, both in PEM format. The
 * certificate is self-signed, and an extension holds the peer's signature of the certificate's key.
 * It is valid from 1970 and never expires (RFC 5280, section 4.1.2.5).
 */
export async function createCertificate(
  peer: PrivateKey,
): Promise<{ readonly cert: string; readonly key: string }> {
  const { publicKey, privateKey } = await createKeyPair("ec", { namedCurve: "P-256" });
  const shown = publicKey.export({ type: "spki", format: "der" });
  const signature = await peer.sign(concatBytes(signedPrefix, shown));
  const proof = [publicKeyToProtobuf(peer.publicKey), signature].map(octets);
  const extension = sequence(
    new ObjectIdentifier({ value: extensionId }),
    new Asn1Boolean({ value: true }), // critical
    octets(new Uint8Array(sequence(...proof).toBER())),
  );
  const algorithm = sequence(new ObjectIdentifier({ value: "1.2.840.10045.4.3.2" })); // ECDSA with SHA-256
  const name = sequence();
  const content = sequence(
    tagged(0, new Integer({ value: 2 })), // version 3
    new Integer({ value: randomInt(1, 2 ** 31) }),
    algorithm,
    name, // issuer
    sequence(
      new UTCTime({ valueDate: new Date(0) }),
      new GeneralizedTime({ valueDate: new Date("9999-12-31T23:59:59Z") }),
    ),
    name, // subject
    fromBER(shown).result,
    tagged(3, sequence(extension)),
  );
  const signed = sign("sha256", new Uint8Array(content.toBER()), privateKey);
  const certificate = sequence(content, algorithm, new BitString({ valueHex: signed }));
  return {
    cert: new X509Certificate(new Uint8Array(certificate.toBER())).toString(),
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  };
}

type Asn1 = ReturnType<typeof fromBER>["result"];

const sequence = (...value: Asn1[]): Sequence => new Sequence({ value });
const octets = (valueHex: Uint8Array): OctetString => new OctetString({ valueHex });
const tagged = (tagNumber: number, value: Asn1): Constructed =>
  new Constructed({ idBlock: { tagClass: contextTag, tagNumber }, value: [value] });
const contextTag = 3;

interface TlsHandshakeInit {
  readonly components: TLSComponents;
  readonly context: () => Promise<SecureContext>;
  readonly connection: MessageStream;
  readonly carrier: Carrier;
  readonly isServer: boolean;
  readonly options: SecureConnectionOptions;
}

/** The protocol name of an end that chooses its muxer later. */
const noMuxer = "libp2p";

/** The TLS handshake of a connection. */
class TlsHandshake {
  readonly #init: TlsHandshakeInit;
  #muxer: StreamMuxerFactory | undefined;

  constructor(init: TlsHandshakeInit) {
    this.#init = init;
  }

  async run(): Promise<SecuredConnection> {
    const { connection, options } = this.#init;
    const secured = await this.#begin();
    const failed = Promise.withResolvers<never>();
    const fail = (error: Error): void => {
      secured.destroy();
      connection.abort(error);
      failed.reject(error);
    };
    const late = (): void => fail(new Error("the TLS handshake took too long"));
    const closed = (): void => fail(new Error("the connection closed during the TLS handshake"));
    secured.on("error", fail); // also later: there may be no other listener
    secured.on("close", closed);
    options.signal?.addEventListener("abort", late);
    if (options.signal?.aborted) late();
    try {
      return await Promise.race([failed.promise, this.#proven(secured)]);
    } catch (error) {
      fail(error instanceof Error ? error : new Error("the TLS handshake failed"));
      throw error;
    } finally {
      secured.off("close", closed);
      options.signal?.removeEventListener("abort", late);
    }
  }

  /** Passes the connection to Node's TLS. */
  async #begin(): Promise<TLSSocket> {
    const { context, carrier, isServer } = this.#init;
    const settings = {
      secureContext: await context(),
      rejectUnauthorized: false, // certificates are self-signed; the key in them is verified later
      ALPNProtocols: [...this.#muxers.keys(), noMuxer],
    };
    return carrier.begin((socket) => {
      if (!isServer) return connect({ ...settings, socket });
      return new TLSSocket(socket, {
        ...settings,
        isServer,
        requestCert: true,
        ALPNCallback: ({ protocols }) => this.#choose(protocols),
      });
    });
  }

  /** Waits for the handshake, and verifies the peer. */
  async #proven(secured: TLSSocket): Promise<SecuredConnection> {
    const { carrier, isServer, options } = this.#init;
    await new Promise((resolve) => secured.once("secure", resolve));
    const remotePeer = await peerOfCertificate(certificateOf(secured), options.remotePeer);
    if (!isServer) this.#choose([secured.alpnProtocol || noMuxer]);
    const muxer = this.#muxer && { streamMuxer: this.#muxer };
    return { remotePeer, connection: carrier.streamOf(secured), ...muxer };
  }

  get #muxers(): ReadonlyMap<string, StreamMuxerFactory> {
    const { components, options } = this.#init;
    if (options.skipStreamMuxerNegotiation === true) return new Map();
    return components.upgrader.getStreamMuxers();
  }

  /** Chooses the first muxer that both ends support. */
  #choose(protocols: readonly string[]): string | undefined {
    const chosen = protocols.find((name) => this.#muxers.has(name));
    this.#muxer = chosen === undefined ? undefined : this.#muxers.get(chosen);
    return chosen ?? protocols.find((name) => name === noMuxer);
  }
}

/** The bytes that have arrived on a connection without a listener, which is no longer read. */
async function arrived(connection: MessageStream): Promise<Uint8Array[]> {
  const early: Uint8Array[] = [];
  const take = ({ data }: { data: Uint8Array | Uint8ArrayList }): void => {
    early.push(data instanceof Uint8Array ? data : data.subarray());
  };
  connection.addEventListener("message", take);
  await Promise.resolve(); // it tells a new listener after the present call
  connection.removeEventListener("message", take);
  return early;
}

/**
 * Returns the peer's own certificate in DER format. It must be self-signed, so no chain can vouch for it, and we never
 * ask Node.js for further certificates. Keep to these two calls, which read only the first.
 *
 * @throws `InvalidCryptoExchangeError` if the certificate is too large.
 */
function certificateOf(secured: TLSSocket): Uint8Array {
  // `getPeerCertificate` decodes the fields already, whereas the session holds the certificate as it was sent.
  const session = secured.getSession();
  if (session === undefined) throw new Error("the connection closed during the TLS handshake");
  if (session.byteLength > certificateBytesMax) {
    throw new InvalidCryptoExchangeError(
      `a certificate is too large: its session has ${session.byteLength} bytes, and the limit is ${certificateBytesMax}`,
    );
  }
  return secured.getPeerCertificate().raw;
}

/**
 * Verifies a libp2p TLS certificate and returns its peer. The certificate must be self-signed, and
 * must have an extension in which the peer has signed the certificate's key. We verify the
 * signatures with Node's X.509, because `@libp2p/tls` does it in JavaScript, which blocks the event
 * loop several times as long for each connection.
 *
 * The signed key is read by the same parser that checked the handshake, so that both see the same
 * certificate.
 *
 * @throws `InvalidCryptoExchangeError` if the certificate is not valid, or `UnexpectedPeerError` if
 * it belongs to another peer.
 */
export async function peerOfCertificate(raw: Uint8Array, expected?: PeerId): Promise<PeerId> {
  const peer = await proven(raw).catch((error: unknown) => {
    throw new InvalidCryptoExchangeError(`a certificate is not valid: ${String(error)}`);
  });
  if (expected !== undefined && !expected.equals(peer)) throw new UnexpectedPeerError();
  return peer;
}

async function proven(raw: Uint8Array): Promise<PeerId> {
  const certificate = new X509Certificate(raw);
  const now = Date.now();
  // `@libp2p/tls` excludes both ends too.
  const isTimely = Date.parse(certificate.validFrom) < now && now < Date.parse(certificate.validTo);
  if (!isTimely) throw new Error("not now");
  const isOwn = certificate.issuer === certificate.subject;
  if (!isOwn || !certificate.verify(certificate.publicKey)) throw new Error("not signed by itself");
  const [key, signature] = signedKey(raw);
  const ofPeer = publicKeyFromProtobuf(key);
  const shown = certificate.publicKey.export({ type: "spki", format: "der" });
  if (!(await ofPeer.verify(concatBytes(signedPrefix, shown), signature))) {
    throw new Error("not signed by the peer");
  }
  return peerIdFromCID(ofPeer.toCID());
}

const signedPrefix = encodeUtf8("libp2p-tls-handshake:");
const extensionId = "1.3.6.1.4.1.53594.1.1";

/** The peer's key and its signature, in the extension. As in `@libp2p/tls`, it must be the first extension. */
function signedKey(raw: Uint8Array): readonly [Uint8Array, Uint8Array] {
  const [content] = partsOf(fromBER(raw).result);
  const extensions = partsOf(content).find(
    ({ idBlock: { tagClass, tagNumber } }) => tagClass === contextTag && tagNumber === 3,
  );
  const [extension = []] = partsOf(partsOf(extensions)[0]).map(partsOf);
  const [id, value] = [extension[0], extension.at(-1)];
  const isOfLibp2p = id instanceof ObjectIdentifier && id.getValue() === extensionId;
  if (!isOfLibp2p || !(value instanceof OctetString)) throw new Error("no extension of libp2p");
  const [key, signature] = partsOf(fromBER(value.valueBlock.valueHexView).result);
  if (!(key instanceof OctetString && signature instanceof OctetString)) {
    throw new Error("no key and signature in the extension of libp2p");
  }
  return [key.valueBlock.valueHexView, signature.valueBlock.valueHexView];
}

function partsOf(value: Asn1 | undefined): readonly Asn1[] {
  return value instanceof Constructed ? value.valueBlock.value : [];
}

/** The encrypted side of a TCP connection, as libp2p expects it. */
class TlsStream extends AbstractMessageStream {
  readonly #connection: MessageStream;
  readonly #socket: TLSSocket;
  readonly #closed: Promise<void>;

  constructor(connection: MessageStream, socket: TLSSocket) {
    const { log, inactivityTimeout, maxReadBufferLength, direction } = connection;
    super({ log, inactivityTimeout, maxReadBufferLength, direction });
    this.#connection = connection;
    this.#socket = socket;
    this.#closed = new Promise((resolve) => {
      const close = (): void => {
        connection.close().then(resolve, (error: Error) => {
          connection.abort(error);
          resolve();
        });
      };
      if (socket.closed) close();
      else socket.once("close", close);
    });
    socket.on("data", (bytes) => this.onData(bytes));
    socket.on("drain", () => this.safeDispatchEvent("drain"));
    connection.addEventListener("close", ({ error, local }) => {
      socket.destroy();
      if (error === undefined) this.onTransportClosed();
      else if (local) this.abort(error);
      else this.onRemoteReset();
    });
  }

  override sendData(data: Uint8ArrayList): SendResult {
    let [sentBytes, canSendMore] = [0, true];
    for (const bytes of data) {
      canSendMore = this.#socket.write(bytes);
      sentBytes += bytes.byteLength;
      if (!canSendMore) break;
    }
    return { sentBytes, canSendMore };
  }

  override sendReset(error: Error): void {
    this.#socket.destroy();
    this.#connection.abort(error);
  }

  override sendPause(): void {
    this.#socket.pause();
  }

  override sendResume(): void {
    this.#socket.resume();
  }

  /** Sends everything that was written, then closes the connection. */
  override async close({ signal }: AbortOptions = {}): Promise<void> {
    this.#socket.destroySoon();
    await abortable(this.#closed, signal);
  }
}
