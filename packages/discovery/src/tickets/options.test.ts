import { ed25519 } from "@mosaik/primitives/system";
import { expect, test } from "vitest";
import {
  attestedPeers,
  issueRevocation,
  issueTicket,
  jwtTickets,
  softwareEvidence,
  softwareVerifier,
} from "./index.ts";
import { tdxVerifier } from "./tdx.ts";

const secretKey = new Uint8Array(32).fill(1);
const { peer } = ed25519.identity(secretKey);
const mrtd = "ab".repeat(48);
const collateral = () => Promise.reject(new Error("not asked for"));

// The arguments are wrong on purpose, as in a program that is run without a type checker.
const mistakes: readonly (readonly [
  message: string,
  call: (wrong: never) => unknown,
  wrong: unknown,
])[] = [
  [
    'issueTicket() has no option "lifetime": did you mean "lifetimeMs"?',
    issueTicket,
    { secretKey, peer, lifetime: 1 },
  ],
  ['peer must be a peer id or "any", got undefined', issueTicket, { network: "shop", secretKey }],
  [
    'issueRevocation() has no option "lifted"',
    issueRevocation,
    { secretKey, network: "shop", peer, lifted: true },
  ],
  [
    'takes either "peer" or "ticket"',
    issueRevocation,
    { secretKey, network: "shop", peer, ticket: "a.b.c" },
  ],
  [
    'jwtTickets() has no option "clas": did you mean "class"?',
    jwtTickets,
    { issuer: peer, clas: "admin" },
  ],
  [
    "issuer must be a string or a list of at least one string, got undefined",
    jwtTickets,
    { keys: secretKey },
  ],
  [
    'the option "anyPeer" of jwtTickets() must be true or false, got a string',
    jwtTickets,
    { issuer: peer, anyPeer: "false" },
  ],
  [
    'softwareEvidence() has no option "claims"',
    softwareEvidence,
    { secretKey, peer, measurement: "a", claims: {} },
  ],
  [
    'softwareVerifier() has no option "measurement": did you mean "measurements"?',
    softwareVerifier,
    { issuer: peer, measurement: "a" },
  ],
  ["measurements must be", softwareVerifier, { issuer: peer, measurements: "worker-2" }],
  ["each argument of attestedPeers() must be a verifier, got an array", attestedPeers, []],
  [
    'tdxVerifier() has no option "status": did you mean "statuses"?',
    tdxVerifier,
    { measurements: { mrtd }, collateral, status: [] },
  ],
  [
    "statuses must be",
    tdxVerifier,
    { measurements: { mrtd }, collateral, statuses: "OutOfDateConfigurationNeeded" },
  ],
  [
    'measurements has no option "rtMr1": did you mean "rtmr1"?',
    tdxVerifier,
    { measurements: [{ mrtd, rtMr1: mrtd }], collateral },
  ],
];

test.each(mistakes)("a mistake in the options is refused: %s", async (message, call, wrong) => {
  await expect(async () => call(wrong as never)).rejects.toThrow(message);
});
