import { ed25519 } from "@mosaik/primitives/system";
import { constants } from "@phala/dcap-qvl";
import { describe, expect, it, onTestFinished } from "vitest";
import { type TdxVerifierOptions, tdxVerifier } from "../../src/tickets/tdx.ts";
import {
  outdatedSample,
  quoteLayout,
  sample,
  simulatedVendor,
  type VendorChanges,
} from "./simulated-vendor.ts";

const { peer } = ed25519.identity(new Uint8Array(32).fill(1));
const now = Date.parse("2025-07-01");
const mrtd =
  "91eb2b44d141d4ece09f0c75c2c53d247a3c68edd7fafe8a3520c942a604a407de03ae6dc5f87f27428b2538873118b7";
const rtmr0 =
  "44c0197b39157fdd7a4dcc44767f9d6b0bb3977c7a8e347b8492f827fe9d9e5c48aca29b220b80b6a540cf994b9bc9c0";

/** The verifier for the quote of a real machine, whose report data is not that of a mosaik peer. */
function sampleVerifier(options: Partial<TdxVerifierOptions> = {}) {
  return tdxVerifier({
    measurements: { mrtd, rtmr0 },
    collateral: sample.collateral,
    reportData: () => sample.quote.slice(quoteLayout.reportData, quoteLayout.signedEnd),
    ...options,
  });
}

describe("the quote of a real machine", () => {
  it("is valid until the first part of its collateral expires", { tags: "slow" }, async () => {
    const { verify } = sampleVerifier();
    expect(await verify(sample.quote, peer, now)).toEqual(new Date("2025-07-19T10:00:35Z"));
  });

  it.each([
    ["before its collateral was published", "2025-06-01"],
    ["after its collateral expired", "2025-07-20"],
  ])("is refused %s", async (_, at) => {
    const refused = sampleVerifier().verify(sample.quote, peer, Date.parse(at));
    await expect(refused).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "expired",
      message: expect.stringContaining("from 2025-06-19T10:32:27.000Z to 2025-07-19T10:00:35.000Z"),
    });
  });

  it.each([
    "reportData",
    "signature",
    "attestationKey",
    "qeReport",
    "qeReportSignature",
    "qeAuthData",
  ] as const)("is refused with a changed byte in its %s", async (part) => {
    const at = quoteLayout[part];
    const changed = sample.quote.slice();
    changed[at] = (changed[at] ?? 0) ^ 1;
    await expect(sampleVerifier().verify(changed, peer, now)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: undefined,
    });
  });

  it("is refused with changed collateral", async () => {
    const tcb_info = sample.collateral.tcb_info.replace("UpToDate", "Revoked");
    const { verify } = sampleVerifier({ collateral: { ...sample.collateral, tcb_info } });
    await expect(verify(sample.quote, peer, now)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: undefined,
      message: expect.stringContaining("tcb_info"),
    });
  });

  it("is refused where something else is expected to run", async () => {
    const { verify } = sampleVerifier({ measurements: [{ mrtd: rtmr0 }, { mrtd, rtmr0: mrtd }] });
    await expect(verify(sample.quote, peer, now)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "other-measurements",
      data: { measured: { mrtd, rtmr0 } },
    });
  });

  it("is refused where it was made for another peer", { tags: "slow" }, async () => {
    const { verify } = tdxVerifier({ measurements: { mrtd }, collateral: sample.collateral });
    await expect(verify(sample.quote, peer, now)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "other-peer",
    });
  });

  it("is refused where Intel no longer rates a machine in its state", {
    tags: "slow",
  }, async () => {
    const { verify } = sampleVerifier({ collateral: async () => outdatedSample.collateral });
    const at = Date.parse("2026-03-01");
    await expect(verify(outdatedSample.quote, peer, at)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: undefined,
      message: expect.stringContaining("No matching TCB level"),
    });
  });
});

describe("the quote of a simulated machine", () => {
  const verify = async (changes?: VendorChanges, options: Partial<TdxVerifierOptions> = {}) => {
    const { quote, ...vendor } = await simulatedVendor(peer, changes);
    return tdxVerifier({ measurements: { mrtd }, ...vendor, ...options }).verify(quote, peer, now);
  };

  it("is valid for its peer, from its own root only", { tags: "slow" }, async () => {
    expect(await verify()).toEqual(new Date("2025-07-18"));
    const { quote, collateral } = await simulatedVendor(peer);
    const ofIntel = tdxVerifier({ measurements: { mrtd }, collateral });
    await expect(ofIntel.verify(quote, peer, now)).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: undefined,
    });
  });

  it("is refused when the certificate of the machine is revoked", async () => {
    await expect(verify({ isRevoked: true })).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "revoked",
    });
  });

  it.each([
    ["listSigner", "No valid CRLs found"],
    ["tcbSigner", "another signer"],
  ])("is refused when the machine itself is the %s", async (signer, reason) => {
    await expect(verify({ [signer]: "machine" })).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: undefined,
      message: expect.stringContaining(reason),
    });
  });

  it("is refused when the machine lacks updates, unless that is accepted", {
    tags: "slow",
  }, async () => {
    const tcbInfo = (text: string) => text.replaceAll("UpToDate", "OutOfDate");
    await expect(verify({ tcbInfo })).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      detail: "outdated",
    });
    expect(Number(await verify({ tcbInfo }, { statuses: ["OutOfDate"] }))).toBeGreaterThan(now);
  });

  it.each([
    [
      "lacks updates",
      /(?<="isvsvn":\d+},"tcbDate":"[^"]+","tcbStatus":")UpToDate/g,
      "OutOfDate",
      "rated OutOfDate",
    ],
    ["has another signer", /(?<="mrsigner":")00/g, "01", "MRSIGNER mismatch"],
    ["is unknown", /"TDX_01"/g, '"TDX_09"', "No TDX module identity"],
  ])("is refused when its TDX module %s", { tags: "slow" }, async (_, from, to, reason) => {
    await expect(verify({ tcbInfo: (text) => text.replaceAll(from, to) })).rejects.toMatchObject({
      code: "VERIFICATION_FAILED",
      message: expect.stringContaining(reason),
    });
  });
});

it("a version of @phala/dcap-qvl that does not rate the TDX module is refused", async () => {
  const { BODY_TD_REPORT15_EX_TYPE } = constants;
  onTestFinished(() => void Object.assign(constants, { BODY_TD_REPORT15_EX_TYPE }));
  Object.assign(constants, { BODY_TD_REPORT15_EX_TYPE: undefined });
  await expect(sampleVerifier().verify(sample.quote, peer, now)).rejects.toThrow(
    "npm install @phala/dcap-qvl@0.7",
  );
});

it("a measurement of another length is a mistake", () => {
  expect(() => sampleVerifier({ measurements: { mrtd: "00" } })).toThrow("mrtd must have 96");
});
