/** The version in `package.json`, shown by diagnostics. */
export const version = "0.0.0";
