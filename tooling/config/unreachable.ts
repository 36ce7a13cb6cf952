/** Modules that libp2p imports but never uses for us, with the names it imports and the reason. */
type Unreachable = Readonly<Record<string, { readonly names: readonly string[]; why: string }>>;

const everywhere: Unreachable = {
  // parts of @libp2p/crypto, as it imports them
  "./secp256k1/utils.js": {
    names: [
      "generateSecp256k1KeyPair",
      "unmarshalSecp256k1PrivateKey",
      "unmarshalSecp256k1PublicKey",
    ],
    why: "keys of peers are of the type Ed25519, not secp256k1",
  },
  "@noble/curves/secp256k1.js": {
    names: ["secp256k1"],
    why: "keys of peers are of the type Ed25519, not secp256k1",
  },
  "./rsa/der.js": {
    names: ["decodeDer"],
    why: "keys of peers are of the type Ed25519, not RSA or ECDSA",
  },
  "./ecdsa/utils.js": {
    names: [
      "generateECDSAKeyPair",
      "pkiMessageToECDSAPrivateKey",
      "pkiMessageToECDSAPublicKey",
      "unmarshalECDSAPrivateKey",
      "unmarshalECDSAPublicKey",
    ],
    why: "keys of peers are of the type Ed25519, not ECDSA",
  },
  "./rsa/utils.js": {
    names: [
      "generateRSAKeyPair",
      "jwkToRSAPrivateKey",
      "pkcs1MessageToRSAPrivateKey",
      "pkcs1ToRSAPrivateKey",
      "pkixMessageToRSAPublicKey",
      "pkixToRSAPublicKey",
    ],
    why: "keys of peers are of the type Ed25519, not RSA",
  },
};

const inPages: Unreachable = {
  ...everywhere,
  "@multiformats/dns": {
    names: ["dns", "RecordType"],
    why: "the browser resolves names: /dnsaddr is not supported",
  },
  "./connection-monitor.js": {
    names: ["ConnectionMonitor"],
    why: "the control link pings peers, so the monitor of libp2p is switched off",
  },
  "@chainsafe/netmask": {
    names: ["IpNet", "cidrContains"],
    why: "libp2p is given no address ranges to allow or deny",
  },
  "it-merge": { names: ["default"], why: "libp2p is given no routers" },
  "it-parallel": { names: ["default"], why: "libp2p is given no routers" },
  "@libp2p/peer-record": {
    names: ["PeerRecord", "RecordEnvelope"],
    why: "addresses of peers come from discovery, not from records of libp2p",
  },
};

const inNode: Unreachable = {
  ...everywhere,
  // Node signs and verifies by itself. libp2p needs the curve only to derive a missing public key.
  "@noble/curves/ed25519.js": {
    names: ["ed25519"],
    why: "libp2p is always given a private key together with its public key",
  },
};

/** The source code that replaces a module, by the module's path in `node_modules`. */
type StandIns = Readonly<Record<string, string>>;

const noAddresses = "{ has() { return false; } getAll() { return []; } }";

/**
 * Parts that libp2p always creates, but that never get any work in a page. A stand-in has only the
 * methods that libp2p calls on the idle part, so any real use of it throws.
 */
const idleInPages: StandIns = {
  // libp2p is given no routers. A dial without addresses asks for a route, and expects this error.
  "libp2p/dist/src/content-routing.js": "export class CompoundContentRouting {}",
  "libp2p/dist/src/random-walk.js": "export class RandomWalk {}",
  "libp2p/dist/src/peer-routing.js": `import { NoPeerRoutersError } from "./errors.js";
    export class DefaultPeerRouting { async findPeer() { throw new NoPeerRoutersError(); } }`,
  // These addresses come from the services identify, UPnP and AutoTLS, which we do not run.
  "libp2p/dist/src/address-manager/observed-addresses.js": `export class ObservedAddresses ${noAddresses}`,
  "libp2p/dist/src/address-manager/ip-mappings.js": `export class IPMappings ${noAddresses}`,
  "libp2p/dist/src/address-manager/dns-mappings.js": `export class DNSMappings ${noAddresses}`,
  // Our own gater limits connections, and libp2p is given no limit.
  "libp2p/dist/src/connection-manager/connection-pruner.js": "export class ConnectionPruner {}",
  // The transport refuses /dnsaddr before libp2p sees it.
  "libp2p/dist/src/connection-manager/resolvers/dnsaddr.js":
    "export const dnsaddrResolver = { canResolve: () => false };",
  // The transport names its relays, and never lets libp2p search for any.
  "@libp2p/circuit-relay-v2/dist/src/transport/discovery.js":
    "export class RelayDiscovery extends EventTarget { stopDiscovery() {} }",
  // The peer store takes its locks within one thread, so no worker ever asks for them.
  "mortice/dist/src/browser.js": "export default () => new EventTarget();",
  // The transport sets `reconnectRetries` to 0, so libp2p redials a lost relay only once.
  "p-retry/index.js": `export default async function once(attempt, { retries, signal }) {
      if (retries !== 0) throw new Error("libp2p is configured not to retry");
      signal?.throwIfAborted();
      const result = await attempt(1);
      signal?.throwIfAborted();
      return result;
    }`,
  // libp2p uses netmasks only for the private ranges of IPv4. It matches those of IPv6 by patterns.
  "netmask/dist/netmask6.js": "module.exports = {};",
  // This is an entry in a table of encodings. No peer id or address is written in emoji.
  "multiformats/dist/src/bases/base256emoji.js": "export {};",
};

const prefix = "\0unreachable:";

/**
 * Creates a plugin for Rolldown and Vite that leaves modules out. If libp2p uses one after all, an
 * error says why it is not there.
 */
function leaveOut(modules: Unreachable, importers: RegExp, standIns: StandIns = {}) {
  const isLeftOut = (id: string, importer = ""): boolean =>
    Object.hasOwn(modules, id) && importers.test(importer);
  return {
    // Vite keeps the dependencies that it has prepared until the name of a plugin changes.
    name: `without ${Object.keys({ ...modules, ...standIns }).join(", ")}` as string,
    enforce: "pre",
    resolveId: (id: string, importer?: string): string | undefined =>
      isLeftOut(id, importer) ? `${prefix}${id}` : undefined,
    load(id: string): string | undefined {
      const library = id.startsWith(prefix) ? modules[id.slice(prefix.length)] : undefined;
      if (library === undefined)
        return standIns[id.replaceAll("\\", "/").replace(/^.*\/node_modules\//, "")];
      const { names, why } = library;
      return `const refuse = () => { throw new Error(${JSON.stringify(why)}); };
        const absent = new Proxy(refuse, { get: refuse });
        export { ${names.map((name) => `absent as ${name}`).join(", ")} };`;
    },
  } as const;
}

/**
 * The plugins for each platform, shared by the transport's build, the inspector's build and the
 * browser tests. Pages save 27 kB compressed, and processes start sooner.
 */
export const unreachable = {
  browser: leaveOut(inPages, /\/node_modules\/(@libp2p|libp2p)\//, idleInPages),
  node: leaveOut(inNode, /\/node_modules\/@libp2p\/crypto\//),
};
