import { sign, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from "node:net";
import { Duplex } from "node:stream";
import { connect as connectTls, createServer, TLSSocket } from "node:tls";
import { generateKeyPair } from "@libp2p/crypto/keys";
import { tcp } from "@libp2p/tcp";
import { tls } from "@libp2p/tls";
import { generateCertificate } from "@libp2p/tls/utils";
import { yamux } from "@libp2p/yamux";
import { concatBytes, encodeUtf8, equalBytes } from "@mosaik/primitives/internal";
import { systemClock as clock, systemRandom } from "@mosaik/primitives/system";
import { waitFor } from "@mosaik/testing";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import { Certificate, Extension } from "@peculiar/asn1-x509";
import { createLibp2p } from "libp2p";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Transport } from "../../src/index.ts";
import { libp2pTransport } from "../../src/libp2p/index.ts";
import { readSocket } from "../../src/libp2p/yamux/muxer.ts";
import { systemContext } from "../system-context.ts";

let node: Transport;

async function startTransport(listen: readonly string[]): Promise<Transport> {
  const transport = await libp2pTransport({ listen })(systemContext("tls"));
  await transport.start({ connected: () => {}, opened: () => {}, discovered: () => {} });
  return transport;
}

beforeEach(async () => {
  node = await startTransport(["127.0.0.1:0"]);
});

afterEach(() => node.close());

it("dials a plain libp2p node over TLS", async () => {
  const plain = await createLibp2p({
    addresses: { listen: ["/ip4/127.0.0.1/tcp/0"] },
    transports: [tcp()],
    connectionEncrypters: [tls()],
    streamMuxers: [yamux()],
  });
  try {
    const addresses = plain.getMultiaddrs().map(String);
    const connection = await node.dial({ addresses }, { signal: AbortSignal.timeout(10_000) });
    await waitFor(() => plain.getConnections().length === 1, { clock, withinMs: 60_000 });
    expect(plain.getConnections()[0]?.encryption).toBe("/tls/1.0.0");
    connection.abort();
  } finally {
    await plain.stop();
  }
});

it.each(["127.0.0.1:0", "ws://127.0.0.1:0"])(
  "connects to %s although the clocks differ",
  async (address) => {
    const server = await startTransport([address]);
    onTestFinished(() => server.close());
    // Both ends share a clock. It loses a day at each reading, so whoever checks a certificate is behind its issuer.
    let now = Date.now();
    const wrongClock = vi.spyOn(Date, "now").mockImplementation(() => (now -= 86_400_000));
    onTestFinished(() => wrongClock.mockRestore());
    const addresses = server.addresses.value;
    await expect(
      node.dial({ addresses }, { signal: AbortSignal.timeout(10_000) }),
    ).resolves.toBeDefined();
  },
);

it("takes the beginning of a handshake that came along with the choice of it", async () => {
  const port = Number(node.addresses.value[0]?.match(/tcp\/(\d+)/)?.[1]);
  const key = await generateKeyPair("Ed25519");
  const secured = connectTls({
    ...(await generateCertificate(key)),
    socket: afterChoosing(port),
    rejectUnauthorized: false,
    ALPNProtocols: ["/yamux/1.0.0"],
  });
  await once(secured, "secureConnect");
  expect(secured.alpnProtocol).toBe("/yamux/1.0.0");
  secured.destroy();
});

/** A frame of yamux: version and type, flags, stream, length. */
const yamuxFrame = (kind: number, flags: number, stream: number, length: number): Uint8Array => {
  const view = new DataView(new ArrayBuffer(12));
  for (const [index, value] of [(kind << 16) | flags, stream, length].entries()) {
    view.setUint32(index * 4, value);
  }
  return new Uint8Array(view.buffer);
};

const opens = yamuxFrame(1, 1, 1, 0);

it.each([
  ["an unknown version", [yamuxFrame(0x0100, 0, 1, 0)]],
  ["an unknown type", [yamuxFrame(9, 0, 1, 0)]],
  ["data without a stream", [yamuxFrame(0, 0, 0, 5)]],
  ["a stream with a number of the other end", [yamuxFrame(1, 1, 2, 0)]],
  ["more data than the window allows", [opens, yamuxFrame(0, 0, 1, 256 * 1024 + 1)]],
])("ends the session of a peer that sends %s, and says why", async (_what, frames) => {
  const port = Number(node.addresses.value[0]?.match(/tcp\/(\d+)/)?.[1]);
  const secured = connectTls({
    ...(await generateCertificate(await generateKeyPair("Ed25519"))),
    socket: afterChoosing(port),
    rejectUnauthorized: false,
    ALPNProtocols: ["/yamux/1.0.0"],
  });
  secured.on("error", () => {}); // the node may reset the connection
  const received: Uint8Array[] = [];
  secured.on("data", (bytes: Uint8Array) => received.push(bytes));
  await once(secured, "secureConnect");
  secured.write(concatBytes(...frames));
  const violation = yamuxFrame(3, 0, 0, 1);
  const isTold = () => equalBytes(concatBytes(...received).slice(-12), violation);
  await waitFor(isTold, { clock, withinMs: 60_000 });
  secured.destroy();
});

describe.each(["dials", "is dialled"] as const)("a peer that %s", (role) => {
  /** True if the node answers a ping of yamux, and false if it ends the connection. */
  async function isAccepted(shown: Credentials): Promise<boolean> {
    const options = { ...shown, rejectUnauthorized: false, ALPNProtocols: ["/yamux/1.0.0"] };
    const socket = await (role === "dials" ? dialNode() : acceptNode());
    socket.write(chosen);
    while (socket.read(chosen.byteLength) === null) await once(socket, "readable");
    const secured =
      role === "dials"
        ? connectTls({ ...options, socket })
        : new TLSSocket(socket, { ...options, isServer: true, requestCert: true });
    onTestFinished(() => void secured.destroy());
    secured.on("error", () => {}).once("secure", () => secured.write(yamuxFrame(2, 1, 0, 7)));
    return new Promise((resolve) => {
      secured.on("data", () => resolve(true)).on("close", () => resolve(false));
    });
  }

  it("is accepted with a certificate below 2 kB", async () => {
    expect(await isAccepted(await credentials({ paddingBytes: 1_300 }))).toBe(true);
  });

  it("is refused with a larger certificate, which is not decoded", async () => {
    const decode = vi.spyOn(TLSSocket.prototype, "getPeerCertificate");
    onTestFinished(() => decode.mockRestore());
    expect(await isAccepted(await credentials({ paddingBytes: 1_700 }))).toBe(false);
    expect(decode).not.toHaveBeenCalled();
  });

  it("is refused with a chain, in which another certificate has signed its own", async () => {
    expect(await isAccepted(await credentials({ issuer: await credentials({}) }))).toBe(false);
  });
});

function dialNode(): Socket {
  return connect(Number(node.addresses.value[0]?.match(/tcp\/(\d+)/)?.[1]), "127.0.0.1");
}

async function acceptNode(): Promise<Socket> {
  const server = createTcpServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const addresses = [`/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`];
  node.dial({ addresses }, { signal: AbortSignal.timeout(60_000) }).catch(() => {});
  const [socket] = await once(server, "connection");
  server.close();
  return socket;
}

type Credentials = Awaited<ReturnType<typeof generateCertificate>>;

/** A well-formed certificate of a new peer, which is padded with spaces. */
async function credentials(options: {
  paddingBytes?: number;
  issuer?: Credentials;
}): Promise<Credentials> {
  const { paddingBytes = 1, issuer } = options;
  const { cert, key } = await generateCertificate(await generateKeyPair("Ed25519"));
  const certificate = AsnConvert.parse(new X509Certificate(cert).raw, Certificate);
  const padding = AsnConvert.serialize(new OctetString(Buffer.alloc(paddingBytes, " ")));
  certificate.tbsCertificate.extensions?.push(
    new Extension({ extnID: "1.2.3", extnValue: new OctetString(padding) }),
  );
  certificate.tbsCertificateRaw = AsnConvert.serialize(certificate.tbsCertificate);
  const signature = sign(
    "sha256",
    new Uint8Array(certificate.tbsCertificateRaw),
    issuer?.key ?? key,
  );
  certificate.signatureValue = new Uint8Array(signature).buffer;
  const own = new X509Certificate(new Uint8Array(AsnConvert.serialize(certificate)));
  return { cert: `${own}${issuer?.cert ?? ""}`, key };
}

it("takes what TLS decrypts from the handle, past the queue of the stream", async () => {
  const server = createServer(await generateCertificate(await generateKeyPair("Ed25519")));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const client = connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false });
  const [socket] = (await once(server, "secureConnection")) as [TLSSocket];
  const received: Uint8Array[] = [];
  const chunks: Uint8Array[] = [];
  readSocket(client, (bytes) => {
    received.push(Uint8Array.from(bytes));
    chunks.push(bytes);
    return true;
  });
  let events = 0;
  client.on("data", () => events++);
  const sent = systemRandom.bytes(100_000);
  socket.write(sent);
  await waitFor(() => concatBytes(...received).byteLength === 100_000, { clock, withinMs: 60_000 });
  expect(equalBytes(concatBytes(...received), sent)).toBe(true);
  expect(events, "Node no longer calls push: readSocket works, but slower").toBe(0);
  const held = chunks.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  expect(held, "the memory of large chunks is free").toBeLessThan(4 * 1024);
  client.destroy();
  server.close();
});

const chosen = concatBytes(line("/multistream/1.0.0\n"), line("/tls/1.0.0\n"));

/** The multistream negotiation before a handshake, sent together with its first bytes. */
function afterChoosing(port: number): Duplex {
  const socket = connect(port, "127.0.0.1");
  let unsaid = chosen;
  let unheard = chosen.byteLength;
  const duplex = new Duplex({
    read: () => {},
    write: (bytes: Uint8Array, _encoding, done) => {
      socket.write(concatBytes(unsaid, bytes), done);
      unsaid = new Uint8Array(0);
    },
    destroy: (error, done) => {
      socket.destroy();
      done(error);
    },
  });
  socket.on("data", (bytes) => {
    const rest = bytes.subarray(Math.min(unheard, bytes.byteLength));
    unheard -= bytes.byteLength - rest.byteLength;
    if (rest.byteLength > 0) duplex.push(rest);
  });
  return duplex;
}

function line(text: string): Uint8Array {
  return concatBytes(Uint8Array.of(text.length), encodeUtf8(text));
}
