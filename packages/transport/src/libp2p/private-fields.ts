import { MosaikError } from "@mosaik/primitives";

/** The `typeof` of each field by its path, such as `{ "muxer.onData": "function" }`. */
type FieldTypes = Readonly<Record<string, "function" | "object" | "number">>;

/**
 * Gives access to fields that libp2p does not document. Our limits and checks of origins are patched into such fields.
 * If a new version of libp2p renamed one, the patch would do nothing and the node would run unprotected, so every
 * patch gets its fields from here, and `package.json` pins the packages that have them.
 *
 * @param what - Names the object in the error, such as "WebSocket listener".
 * @throws `INCOMPATIBLE` if a field is missing or has another type.
 */
export function privateFields<Fields>(what: string, owner: object, types: FieldTypes): Fields {
  for (const [path, type] of Object.entries(types)) {
    const value = path
      .split(".")
      .reduce<unknown>((parent, name) => Reflect.get(Object(parent), name), owner);
    if (typeof value === type && value !== null) continue;
    throw new MosaikError(
      "INCOMPATIBLE",
      `libp2p's ${what} has no ${type} "${path}", so mosaik cannot apply its safeguards: remove the override of its version`,
    );
  }
  return owner as Fields; // checked above
}
