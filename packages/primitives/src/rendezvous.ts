/**
 * Hashes a string with FNV-1a over its UTF-16 code units. Do not use it for strings that an
 * attacker chooses.
 */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  }
  return hash;
}

/**
 * Scores a candidate for a key in rendezvous hashing (Thaler and Ravishankar, 1998). The candidate
 * with the highest score owns the key, so a candidate that joins or leaves moves only its own keys.
 * Both arguments are hashes. The finalizer of MurmurHash3 lets each of their bits change half of
 * the output.
 */
export function rendezvousScore(key: number, candidate: number): number {
  let hash = key ^ candidate;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
