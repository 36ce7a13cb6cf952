/**
 * Remote attestation with Intel TDX. Pass {@link tdxVerifier} to `attestedPeers()` to allow only the peers that run
 * known software in a confidential virtual machine.
 *
 * @module
 */

import { digest, MosaikError, type PeerId } from "@mosaik/primitives";
import {
  checkOptions,
  checkStrings,
  clampedDate,
  decodeHex,
  encodeHex,
  equalBytes,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { TDReport10 } from "@phala/dcap-qvl";
import type { Certificate } from "pkijs";
import * as v from "valibot";
import { type EvidenceVerifier, otherPeer } from "./attestation.ts";

/**
 * The measurements that identify what a virtual machine runs. Each is a hash of 96 hexadecimal
 * digits. A register that you leave out may have any value.
 */
export interface TdxMeasurements {
  /** The hash of the initial memory, which holds the firmware. */
  readonly mrtd: string;
  /** The hash of the configuration, such as memory and devices. */
  readonly rtmr0?: string;
  /** The hash of the kernel. */
  readonly rtmr1?: string;
  /** The hash of the kernel's arguments and the initial file system. */
  readonly rtmr2?: string;
  /** The hash of later events, which programs in the virtual machine have added. */
  readonly rtmr3?: string;
}

/**
 * The state of a machine's processor and firmware, as Intel rates it. `TDRelaunchAdvised` means that the
 * firmware has been updated since the virtual machine started.
 */
export type TdxPlatformStatus =
  | "UpToDate"
  | "SWHardeningNeeded"
  | "ConfigurationNeeded"
  | "ConfigurationAndSWHardeningNeeded"
  | "OutOfDate"
  | "OutOfDateConfigurationNeeded"
  | "TDRelaunchAdvised"
  | "TDRelaunchAdvisedConfigurationNeeded";

/**
 * The signed data that Intel publishes about its machines. Fetch it with `getCollateral()` or
 * `getCollateralFromPcs()` from `@phala/dcap-qvl`. Lists and signatures are bytes or hexadecimal
 * strings, and certificates are in PEM format.
 */
export interface TdxCollateral {
  readonly pck_crl_issuer_chain: string;
  readonly root_ca_crl: number[] | string;
  readonly pck_crl: number[] | string;
  readonly tcb_info_issuer_chain: string;
  readonly tcb_info: string;
  readonly tcb_info_signature: number[] | string;
  readonly qe_identity_issuer_chain: string;
  readonly qe_identity: string;
  readonly qe_identity_signature: number[] | string;
}

/** Options of {@link tdxVerifier}. */
export interface TdxVerifierOptions {
  /**
   * The measurements that peers are allowed to have. With a list, a peer must match one of its
   * entries.
   */
  readonly measurements: TdxMeasurements | readonly TdxMeasurements[];
  /**
   * The collateral, or a function that returns the collateral for a quote. Collateral expires after
   * a month at the latest. The function is called for every check of a peer, so it should cache
   * what it fetches.
   */
  readonly collateral: TdxCollateral | ((quote: Uint8Array) => Promise<TdxCollateral>);
  /** The platform statuses to accept. Default: only `UpToDate`. */
  readonly statuses?: readonly TdxPlatformStatus[];
  /** Returns the 64 bytes that the quote of a peer must contain. Default: {@link tdxReportData}. */
  readonly reportData?: (peer: PeerId) => Uint8Array;
  /**
   * The root certificate, in DER format. Default: Intel's root certificate. Simulators have their
   * own.
   */
  readonly root?: Uint8Array;
}

const optionNames: OptionNames<TdxVerifierOptions> = {
  measurements: true,
  collateral: true,
  statuses: true,
  reportData: true,
  root: true,
};

const registerNames: OptionNames<TdxMeasurements> = {
  mrtd: true,
  rtmr0: true,
  rtmr1: true,
  rtmr2: true,
  rtmr3: true,
};

/**
 * Returns the 64 bytes that a peer must pass when it requests its quote. They bind the quote to the
 * peer, so that no other peer can use it.
 */
export function tdxReportData(peer: PeerId): Uint8Array {
  const data = new Uint8Array(64);
  data.set(decodeHex(digest("mosaik/tdx", peer)));
  return data;
}

/**
 * Creates a verifier of Intel TDX quotes, to pass to `attestedPeers()`. It checks that a genuine
 * Intel machine signed the quote for this peer, that none of the machine's certificates is revoked,
 * that the machine is up to date, and that it has the expected measurements. It works only in
 * Node.js, and you must install the packages `@phala/dcap-qvl`, `pkijs` and `asn1js`.
 *
 * A quote proves what was running when the quote was made. It does not prove that the peer's key
 * exists nowhere else, so create the key inside the virtual machine and never store it outside.
 *
 * The verifier also refuses a machine on which debugging is on. It cannot check that the machine is still running,
 * because a quote has no date, nor the registers that `measurements` leaves out or the event log behind them. The
 * provider of the machine can still stop it or watch its network.
 *
 * @throws `TypeError` if an option or a register is unknown.
 * @throws `RangeError` if a measurement does not have 96 hexadecimal digits.
 */
export function tdxVerifier(options: TdxVerifierOptions): EvidenceVerifier {
  checkOptions("tdxVerifier()", options, optionNames);
  const { collateral, statuses = ["UpToDate"], reportData = tdxReportData } = options;
  checkStrings("statuses", statuses); // a single string would match all its substrings
  const expected = [options.measurements].flat().map(checkMeasurements);
  return {
    format: "tdx",
    verify: async (evidence, peer, now) => {
      const published = typeof collateral === "function" ? await collateral(evidence) : collateral;
      const until = await checkCertificates(evidence, published, now, options.root);
      const { status, advisories, report } = await verifyQuote(
        evidence,
        published,
        now,
        options.root,
      );
      if (!(statuses as readonly string[]).includes(status)) {
        const cure = status.startsWith("TDRelaunchAdvised")
          ? "restart the virtual machine"
          : "update its firmware";
        const message = `the machine is rated ${status}, expected ${statuses.join(" or ")}: ${cure}`;
        throw new MosaikError("VERIFICATION_FAILED", message, {
          detail: "outdated",
          data: { advisories },
        });
      }
      if (!equalBytes(report.reportData, reportData(peer))) throw otherPeer(peer);
      const measured = measurementsOf(report);
      if (!expected.some((each) => matches(each, measured))) {
        const message = `the machine runs something else than expected: ${JSON.stringify(measured)}`;
        throw new MosaikError("VERIFICATION_FAILED", message, {
          detail: "other-measurements",
          data: { measured },
        });
      }
      return clampedDate(until);
    },
  };
}

const registers = ["mrtd", "rtmr0", "rtmr1", "rtmr2", "rtmr3"] as const;

function checkMeasurements(measurements: TdxMeasurements): TdxMeasurements {
  // A register that is left out may have any value, so a misspelt name would switch its check off.
  checkOptions("measurements", measurements, registerNames);
  for (const register of registers) {
    const value = measurements[register];
    if (value === undefined && register !== "mrtd") continue;
    if (!/^[0-9a-f]{96}$/i.test(value ?? "")) {
      throw new RangeError(`${register} must have 96 hexadecimal digits, got "${value}"`);
    }
  }
  return measurements;
}

function measurementsOf(report: TDReport10): Required<TdxMeasurements> {
  return {
    mrtd: encodeHex(report.mrTd),
    rtmr0: encodeHex(report.rtMr0),
    rtmr1: encodeHex(report.rtMr1),
    rtmr2: encodeHex(report.rtMr2),
    rtmr3: encodeHex(report.rtMr3),
  };
}

function matches(expected: TdxMeasurements, measured: Required<TdxMeasurements>): boolean {
  return registers.every(
    (register) => (expected[register] ?? measured[register]).toLowerCase() === measured[register],
  );
}

const validity = v.object({
  issueDate: v.pipe(v.string(), v.isoTimestamp()),
  nextUpdate: v.string(),
});

/**
 * Checks all certificate chains up to the root against the revocation lists, and checks the
 * validity periods of all published data. `@phala/dcap-qvl` checks much of this too, but reports
 * a revoked certificate or expired data only in the text of its error. Returns the earliest time
 * at which any of the checked data expires.
 */
async function checkCertificates(
  evidence: Uint8Array,
  published: TdxCollateral,
  now: number,
  ownRoot: Uint8Array | undefined,
): Promise<number> {
  const [{ constants, Quote, utils }, pki] = await load();
  const attempt = <Value>(what: string, read: () => Value): Value => {
    try {
      return read();
    } catch (cause) {
      throw new MosaikError("VERIFICATION_FAILED", `${what} cannot be read`, { cause });
    }
  };
  const certificates = (chain: string | Uint8Array): Certificate[] =>
    utils
      .extractCerts(Buffer.from(chain))
      .map((der) => pki.Certificate.fromBER(Uint8Array.from(der)));
  const quote = attempt("the quote", () => Quote.parse(evidence));
  const { lists, chains, times } = attempt("the collateral", () => {
    const lists = [published.pck_crl, published.root_ca_crl].map((list) =>
      pki.CertificateRevocationList.fromBER(
        Uint8Array.from(typeof list === "string" ? decodeHex(list) : list),
      ),
    );
    const signed = [published.tcb_info, published.qe_identity].map((text) => {
      const { issueDate, nextUpdate } = v.parse(validity, JSON.parse(text));
      return [Date.parse(issueDate), Date.parse(nextUpdate)] as const;
    });
    const chains = [
      quote.rawCertChain(),
      published.tcb_info_issuer_chain,
      published.qe_identity_issuer_chain,
    ].map(certificates);
    const ofLists = lists.map(
      ({ thisUpdate, nextUpdate }) =>
        [thisUpdate.value.getTime(), nextUpdate?.value.getTime() ?? 0] as const,
    );
    return { lists, chains, times: [...signed, ...ofLists] };
  });
  const from = Math.max(...times.map(([begin]) => begin));
  const until = Math.min(...times.map(([, end]) => end));
  if (!(now >= from && now < until)) {
    const [begin, end] = [from, until].map((time) => new Date(time).toISOString());
    const message = `the collateral is valid from ${begin} to ${end}: fetch it again, or correct the clock`;
    throw new MosaikError("VERIFICATION_FAILED", message, { detail: "expired" });
  }
  const root = pki.Certificate.fromBER(Uint8Array.from(ownRoot ?? constants.TRUSTED_ROOT_CA_DER));
  for (const [index, chain] of chains.entries()) {
    const engine = new pki.CertificateChainValidationEngine({
      trustedCerts: [root],
      certs: chain.reverse(), // the one to validate comes last
      crls: lists,
      checkDate: new Date(now),
    });
    const { result, resultCode, resultMessage } = await engine.verify();
    if (!result) {
      const detail = resultCode === revokedCode ? "revoked" : undefined;
      const message = `the certificate ${subjects[index]} is refused: ${resultMessage}`;
      throw new MosaikError("VERIFICATION_FAILED", message, { detail });
    }
    // No other certificate of the vendor, such as a machine's certificate, may sign the published
    // data.
    const isSigner = index === 0 || commonNameOf(chain.at(-1)) === "Intel SGX TCB Signing";
    if (!isSigner)
      throw new MosaikError("VERIFICATION_FAILED", "the collateral has another signer");
  }
  return until;
}

const subjects = [
  "of the machine",
  "that signed the TCB information",
  "that signed the QE identity",
];
/** The result of `pkijs` for a revoked certificate. */
const revokedCode = 12;

function commonNameOf(certificate: Certificate | undefined): string | undefined {
  const names = certificate?.subject.typesAndValues ?? [];
  return names.find(({ type }) => type === "2.5.4.3")?.value.valueBlock.value;
}

/** Verifies the signatures of a quote, and rates the machine and its TDX module. */
async function verifyQuote(
  evidence: Uint8Array,
  published: TdxCollateral,
  now: number,
  root: Uint8Array | undefined,
): Promise<{
  readonly status: string;
  readonly advisories: readonly string[];
  readonly report: TDReport10;
}> {
  const [{ constants, QuoteVerifier }] = await load();
  try {
    const verifier = QuoteVerifier.newWithRootCa(
      Buffer.from(root ?? constants.TRUSTED_ROOT_CA_DER),
    );
    const verified = verifier.verify(evidence, published, Math.floor(now / 1_000));
    const { report: anyReport, status, advisory_ids: advisories } = verified;
    const report = anyReport.asTd10();
    if (report === null) throw new TypeError("the quote is of an SGX enclave, not of TDX");
    return { status, advisories, report };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new MosaikError("VERIFICATION_FAILED", `the quote is refused: ${reason}`, { cause });
  }
}

/** Lazily loads the packages that only this verifier needs. */
async function load(): Promise<[typeof import("@phala/dcap-qvl"), typeof import("pkijs")]> {
  let packages: Awaited<ReturnType<typeof load>>;
  try {
    // The comments keep bundlers from failing over optional packages that are not installed.
    packages = [
      await import(/* webpackIgnore: true */ "@phala/dcap-qvl"),
      await import(/* webpackIgnore: true */ "pkijs"),
    ];
  } catch (cause) {
    const message =
      "verifying TDX quotes needs packages that are not installed: npm install @phala/dcap-qvl pkijs@4 asn1js@4";
    throw new TypeError(message, { cause });
  }
  // Some package managers only warn of an older peer, and version 0.3 would accept an outdated TDX module. The package
  // does not export its version, so we look for a constant that 0.3 lacks.
  if (packages[0].constants.BODY_TD_REPORT15_EX_TYPE === undefined) {
    throw new TypeError(
      "the installed @phala/dcap-qvl is too old to verify TDX quotes: npm install @phala/dcap-qvl@0.7",
    );
  }
  return packages;
}
