import { choice, type Shape } from "./lines.ts";
import { layoutFile, type Sources } from "./sources.ts";

/** True for a positional layout. */
export function isLayout(value: unknown): boolean {
  const { read, write, ...others } = Object(value);
  return (
    typeof read === "function" && typeof write === "function" && Object.keys(others).length === 0
  );
}

/** Describes positional layouts. A layout is one line, so that any change of its fields changes that line. */
export class LayoutShapes {
  /** The layouts that were described as a part of something. */
  readonly nested = new Set<unknown>();
  readonly #sources: Sources;
  readonly #builtIn: ReadonlyMap<unknown, string>;

  constructor(sources: Sources) {
    this.#sources = sources;
    const constants = Object.entries(sources.bindings.get(layoutFile) ?? {});
    this.#builtIn = new Map(constants.map(([name, value]) => [value, name]));
  }

  /** The shape of a layout. Only the variants of a variant get lines of their own, because more can be appended. */
  shapeOf(layout: unknown): Shape {
    const { callee, args = [] } = this.#sources.definitions.get(layout) ?? {};
    if (callee !== "variant") return { text: this.#describe(layout) };
    const parts = Object.entries(args[1] as object).map(([name, fields], index) => [
      choice(name),
      { text: `${index} ${this.#fields(fields)}` },
    ]);
    return { text: `variant by ${args[0]}`, parts: Object.fromEntries(parts) };
  }

  #describe(layout: unknown): string {
    const builtIn = this.#builtIn.get(layout);
    if (builtIn !== undefined) return builtIn;
    const definition = this.#sources.definitions.get(layout);
    if (definition === undefined) return "hand-written"; // the samples have its bytes
    const { callee, args } = definition;
    if (callee === "struct" || callee === "checked") return this.#argument(args[0]);
    const described = args
      .filter((arg) => typeof arg !== "function")
      .map((arg) => this.#argument(arg));
    return described.length === 0 ? callee : `${callee}(${described.join(", ")})`;
  }

  #argument(value: unknown): string {
    if (isLayout(value)) {
      this.nested.add(value);
      return this.#describe(value);
    }
    const isFields = typeof value === "object" && value !== null && !Array.isArray(value);
    return isFields ? this.#fields(value) : String(JSON.stringify(value));
  }

  #fields(fields: object): string {
    const described = Object.entries(fields).map(([name, of]) => `${name}: ${this.#argument(of)}`);
    return `{${described.join(", ")}}`;
  }
}
