import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { PeerId } from "@mosaik/primitives";
import { concatBytes, encodeHex, encodeUtf8 } from "@mosaik/primitives/internal";
import { Integer, Utf8String } from "asn1js";
import {
  AttributeTypeAndValue,
  BasicConstraints,
  Certificate,
  CertificateRevocationList,
  Extension,
  RevokedCertificate,
  Time,
} from "pkijs";
import { type TdxCollateral, tdxReportData } from "../../src/tickets/tdx.ts";

/** A quote of a real machine with what Intel published then. From Phala-Network/dcap-qvl, see LICENSE here. */
export const sample = readSample("quote.bin", "collateral.json");
/** The same of a machine without updates. */
export const outdatedSample = readSample("outdated-quote.bin", "outdated-collateral.json");

function readSample(
  quote: string,
  collateral: string,
): { readonly quote: Uint8Array; readonly collateral: TdxCollateral } {
  const read = (name: string): Uint8Array => readFileSync(join(import.meta.dirname, name));
  const text = new TextDecoder().decode(read(collateral));
  return { quote: Uint8Array.from(read(quote)), collateral: JSON.parse(text) };
}

/** Where the parts of the sample's quote begin, in bytes. */
export const quoteLayout = {
  reportData: 568,
  signedEnd: 632,
  signature: 636,
  attestationKey: 700,
  qeReport: 770,
  qeReportSignature: 1_154,
  qeAuthData: 1_218,
} as const;

const qeAuthDataBytes = 2 + 32;
const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
/** The extension with which Intel describes a machine in its certificate. */
const machineExtension = "1.2.840.113741.1.13.1";

interface Holder {
  readonly certificate: Certificate;
  readonly keys: CryptoKeyPair;
}

/** The changes that a test makes. */
export interface VendorChanges {
  /** Revokes the certificate of the machine. */
  readonly isRevoked?: boolean;
  /** The party that signs the revocation list of machines. Default: the authority that issues their certificates. */
  readonly listSigner?: "machine";
  /** The party that signs the TCB information. Default: the one for it. */
  readonly tcbSigner?: "machine";
  /** Changes the TCB information before it is signed. */
  readonly tcbInfo?: (text: string) => string;
}

/**
 * A vendor with a machine, which signs the sample's report for a peer. It has Intel's data and names, and keys of its
 * own: only `root` begins its chains.
 */
export async function simulatedVendor(
  peer: PeerId,
  changes: VendorChanges = {},
): Promise<{
  readonly quote: Uint8Array;
  readonly collateral: TdxCollateral;
  readonly root: Uint8Array;
}> {
  const root = await certify("Intel SGX Root CA");
  const authority = await certify("Intel SGX PCK Platform CA", root, { isAuthority: true });
  const [, original] = pemParts(quoteChain(sample.quote));
  const description = Certificate.fromBER(Uint8Array.from(original ?? [])).extensions?.find(
    ({ extnID }) => extnID === machineExtension,
  );
  const extensions = description === undefined ? [] : [description];
  const machine = await certify("Intel SGX PCK Certificate", authority, { extensions });
  const publisher = await certify("Intel SGX TCB Signing", root);
  const { collateral } = sample;
  const tcbSigner = changes.tcbSigner === "machine" ? machine : publisher;
  const tcbChain = changes.tcbSigner === "machine" ? [machine, authority, root] : [publisher, root];
  const tcbInfo = (changes.tcbInfo ?? String)(collateral.tcb_info);
  const revoked = changes.isRevoked ? [machine] : [];
  const listSigner = changes.listSigner === "machine" ? machine : authority;
  return {
    root: derOf(root),
    quote: await signQuote(peer, machine, pem([machine, authority, root])),
    collateral: {
      ...collateral,
      pck_crl_issuer_chain: pem([authority, root]),
      pck_crl: await revocationList(authority, revoked, listSigner),
      root_ca_crl: await revocationList(root, [], root),
      tcb_info: tcbInfo,
      tcb_info_issuer_chain: pem(tcbChain),
      tcb_info_signature: encodeHex(await sign(tcbSigner.keys, encodeUtf8(tcbInfo))),
      qe_identity_issuer_chain: pem([publisher, root]),
      qe_identity_signature: encodeHex(
        await sign(publisher.keys, encodeUtf8(collateral.qe_identity)),
      ),
    },
  };
}

async function signQuote(peer: PeerId, machine: Holder, chain: string): Promise<Uint8Array> {
  const { signedEnd, signature, attestationKey, qeReport, qeReportSignature, qeAuthData } =
    quoteLayout;
  const quote = sample.quote.slice();
  quote.set(tdxReportData(peer), quoteLayout.reportData);
  const keys = await generateKeys();
  const point = new Uint8Array(await crypto.subtle.exportKey("raw", keys.publicKey)).slice(1);
  quote.set(point, attestationKey);
  const authData = quote.slice(qeAuthData + 2, qeAuthData + qeAuthDataBytes);
  const hash = await crypto.subtle.digest("SHA-256", concatBytes(point, authData) as BufferSource);
  quote.set(new Uint8Array(hash), qeReport + 320);
  quote.set(await sign(machine.keys, quote.slice(qeReport, qeReportSignature)), qeReportSignature);
  quote.set(await sign(keys, quote.slice(0, signedEnd)), signature);
  const text = encodeUtf8(chain);
  const certificationStart = qeAuthData + qeAuthDataBytes;
  const whole = concatBytes(quote.slice(0, certificationStart + 6), text);
  const view = new DataView(whole.buffer);
  view.setUint32(certificationStart + 2, text.byteLength, true);
  view.setUint32(766, whole.byteLength - qeReport, true);
  view.setUint32(signedEnd, whole.byteLength - signature, true);
  return whole;
}

let lastSerial = 0;

async function certify(
  name: string,
  issuer?: Holder,
  {
    isAuthority = issuer === undefined,
    extensions = [],
  }: { readonly isAuthority?: boolean; readonly extensions?: readonly Extension[] } = {},
): Promise<Holder> {
  const keys = await generateKeys();
  const certificate = new Certificate();
  certificate.version = 2;
  certificate.serialNumber = new Integer({ value: ++lastSerial });
  const named = new AttributeTypeAndValue({
    type: "2.5.4.3",
    value: new Utf8String({ value: name }),
  });
  certificate.subject.typesAndValues.push(named);
  certificate.issuer = issuer?.certificate.subject ?? certificate.subject;
  certificate.notBefore.value = new Date("2025-01-01");
  certificate.notAfter.value = new Date("2035-01-01");
  const constraints = new BasicConstraints({ cA: isAuthority }).toSchema().toBER(false);
  certificate.extensions = [
    new Extension({ extnID: "2.5.29.19", critical: true, extnValue: constraints }),
    ...extensions,
  ];
  await certificate.subjectPublicKeyInfo.importKey(keys.publicKey);
  await certificate.sign((issuer?.keys ?? keys).privateKey, "SHA-256");
  return { certificate, keys };
}

async function revocationList(
  issuer: Holder,
  revoked: readonly Holder[],
  signer: Holder,
): Promise<string> {
  const list = new CertificateRevocationList();
  list.version = 1;
  list.issuer = issuer.certificate.subject;
  list.thisUpdate = new Time({ value: new Date("2025-06-20") });
  list.nextUpdate = new Time({ value: new Date("2025-07-18") });
  if (revoked.length > 0) {
    list.revokedCertificates = revoked.map(
      ({ certificate }) =>
        new RevokedCertificate({
          userCertificate: certificate.serialNumber,
          revocationDate: new Time({ value: new Date("2025-06-20") }),
        }),
    );
  }
  await list.sign(signer.keys.privateKey, "SHA-256");
  return encodeHex(new Uint8Array(list.toSchema(true).toBER(false)));
}

const generateKeys = (): Promise<CryptoKeyPair> =>
  crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);

async function sign({ privateKey }: CryptoKeyPair, bytes: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.sign(algorithm, privateKey, bytes as BufferSource));
}

function derOf({ certificate }: Holder): Uint8Array {
  return new Uint8Array(certificate.toSchema(true).toBER(false));
}

function pem(chain: readonly Holder[]): string {
  const parts = chain.map((each) => {
    const lines =
      Buffer.from(derOf(each))
        .toString("base64")
        .match(/.{1,64}/g) ?? [];
    return `-----BEGIN CERTIFICATE-----\n${lines.join("\n")}\n-----END CERTIFICATE-----\n`;
  });
  return parts.join("");
}

function quoteChain(quote: Uint8Array): string {
  return new TextDecoder().decode(quote.slice(quoteLayout.qeAuthData + qeAuthDataBytes + 6));
}

/** The text before the first certificate, then each in DER. */
function pemParts(text: string): readonly Uint8Array[] {
  return text
    .split("-----BEGIN CERTIFICATE-----")
    .map((part) => Buffer.from(part.split("-----END")[0] ?? "", "base64"));
}
