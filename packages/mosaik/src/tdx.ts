/**
 * Attestation with Intel TDX. Install `@phala/dcap-qvl`, `pkijs` and `asn1js`, and pass the result of
 * {@link tdxVerifier} to `attestedPeers` from `mosaik/tickets`.
 *
 * @module
 */

export {
  type TdxCollateral,
  type TdxMeasurements,
  type TdxPlatformStatus,
  type TdxVerifierOptions,
  tdxReportData,
  tdxVerifier,
} from "@mosaik/discovery/tickets/tdx";
