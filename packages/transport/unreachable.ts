/** Libraries that libp2p imports for what a page never does: the names it imports of them, and the reason. */
const unreachable: Readonly<Record<string, { readonly names: readonly string[]; why: string }>> = {
  "@noble/curves/secp256k1.js": {
    names: ["secp256k1"],
    why: "keys of peers are of the type Ed25519, not secp256k1",
  },
  // two parts of @libp2p/crypto, as it imports them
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
  "@multiformats/dns": {
    names: ["dns", "RecordType"],
    why: "the browser resolves names: /dnsaddr is not supported",
  },
  "@libp2p/peer-record": {
    names: ["PeerRecord", "RecordEnvelope"],
    why: "addresses of peers come from discovery, not from records of libp2p",
  },
};

const prefix = "\0unreachable:";

/**
 * A plugin of Rolldown and Vite that leaves these libraries out of pages: 17 kB compressed. Where libp2p uses one after
 * all, an error says why it is not there.
 */
export const withoutUnreachable = {
  // Vite keeps the dependencies that it has prepared until the name of a plugin changes.
  name: `without ${Object.keys(unreachable).join(", ")}` as string,
  enforce: "pre",
  resolveId: (id: string, importer?: string): string | undefined =>
    isUnreachable(id, importer) ? `${prefix}${id}` : undefined,
  load(id: string): string | undefined {
    const library = id.startsWith(prefix) ? unreachable[id.slice(prefix.length)] : undefined;
    if (library === undefined) return undefined;
    const { names, why } = library;
    return `const refuse = () => { throw new Error(${JSON.stringify(why)}); };
      const absent = new Proxy(refuse, { get: refuse });
      export { ${names.map((name) => `absent as ${name}`).join(", ")} };`;
  },
} as const;

/** True for an import of a module that is left out of pages. */
export function isUnreachable(id: string, importer = ""): boolean {
  return Object.hasOwn(unreachable, id) && /\/node_modules\/(@libp2p|libp2p)\//.test(importer);
}
