/** The major types of CBOR that we use, as the upper three bits of an item's first byte. */
export const major = {
  unsigned: 0x00,
  negative: 0x20,
  bytes: 0x40,
  text: 0x60,
  array: 0x80,
  map: 0xa0,
} as const;

/** The first bytes of the simple values and of floating-point numbers. */
export const simple = {
  false: 0xf4,
  true: 0xf5,
  null: 0xf6,
  float16: 0xf9,
  float32: 0xfa,
  float64: 0xfb,
} as const;

/**
 * The lower five bits of the first byte hold the item's argument, which is a number or a length, if that is below 24.
 * Otherwise they say in how many bytes the argument follows.
 */
export const follows = { oneByte: 24, twoBytes: 25, fourBytes: 26, eightBytes: 27 } as const;
