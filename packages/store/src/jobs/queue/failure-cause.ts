// The data nodes group dead letters without any word that has a digit, and that rule is part of what they store. Tools
// tell the jobs of a group further apart when they read them.

import { errorTitles } from "../error-chain.ts";
import { type FailureGroup, maskWord, patternOf } from "./operations/records/failure-groups.ts";

/** An address that cannot be an id: a URL, an IP address or `localhost`, with a port. */
const plainAddress =
  /^(?:[a-z][a-z\d+]*:\/\/[^/]*|\d{1,3}(?:\.\d{1,3}){3}|localhost):(\d{1,5})(?:[/?].*|[.:])?$/i;
/** `redis:6379` looks like `order:1234`, so it counts only after a word of {@link beforeAddress}. */
const namedAddress = /^(?:[a-z][\w.-]*|[\da-f]*::[\da-f:.]*)?:(\d{1,5})[.:]?$/i;
const beforeAddress =
  /(?:\bE(?:CONN|HOST|NET|ADDR|TIMEDOUT)[A-Z]*|\b(?:connect|connecting|connection)(?: to)?|\b(?:tcp|udp|server at|host)|:[\da-f]*\])[ :"'`]*$/i;
/** Codes that products are known for, and constants such as `ERR_HTTP2_STREAM_ERROR`. `INV-1001` is an id. */
const knownCode =
  /^(?:(?:ORA|PLS|TNS|SP2|RMAN)-\d{4,5}|(?:AADSTS|SQL|TS|PGRST)\d{3,7}[A-Z]?|E\d{4,5}|P[12]\d{3}|(?:ERR|ER|E|NGHTTP2)(?:_[A-Z]+\d{0,3})+)[.:]?$/;
/** The words that announce a code or a port. A bare `code` does not, because of `zip code 10115`. */
const beforeCode =
  /(?:\b(?:(?:error|exit|with|status|reason)[ _]?code|exit status|errno|sqlstate|port)[ :="'[(]+|\b(?:error|signal) |(?:[:,({[]\s*"?|^)code[ :="']+)$/i;
const shortCode = /^-?[\dA-Z]{1,6}[.:]?$|^0x[\da-fA-F]{1,8}[.:]?$/;
/** The reply of a mail or file server, such as `550` or `550-5.1.1`. It counts only after the name of the protocol. */
const replyCode = /^[45]\d\d(?:-[45]\.\d{1,3}\.\d{1,3})?[.:]?$/;
const beforeReply =
  /\b(?:e?smtp|lmtp|ftp|sip)(?:[ _]?(?:server|reply|replied|response|said|code|error|exception))*[ :="'[(]+$/i;
/** An enhanced status code, as in `550 5.1.1`, needs no such name. Without the reply before it, it may be a version. */
const enhancedReply = /(?:^|\D)([45])\d\d[ -]\1\.\d{1,3}\.\d{1,3}[.:]?$/;

/** The texts of a {@link FailureGroup} for a stored error, but with its ports and codes. */
export function causeOfFailure(text: string): Pick<FailureGroup, "error" | "cause"> {
  const { error, cause } = errorTitles(text);
  return {
    error: patternOf(error, maskUnlessTelling),
    cause: cause === undefined ? undefined : patternOf(cause, maskUnlessTelling),
  };
}

function maskUnlessTelling(word: string, before: string): string {
  if (knownCode.test(word) || (shortCode.test(word) && beforeCode.test(before))) return word;
  if (replyCode.test(word) && beforeReply.test(before)) return word;
  if (/^[\d.:-]+$/.test(word) && enhancedReply.test(before + word)) return word;
  const address =
    plainAddress.exec(word) ?? (beforeAddress.test(before) && namedAddress.exec(word));
  if (!address) return maskWord(word);
  return `${word.startsWith(":") && before.endsWith("]") ? "" : "#"}:${address[1]}`;
}
