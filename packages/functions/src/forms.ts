// A caller names the packed forms of its schemas when it assigns a slot to a function. A handler with the same form packs
// its output, and says that it reads packed input. Any single value may still travel as superjson.

import { type Schema, superjsonCodec } from "@mosaik/primitives";
import { type PackedForm, packedFormOf } from "@mosaik/primitives/internal";
import type { AnyFunction } from "./define-function.ts";
import { itemSchemaOf } from "./items.ts";

/** The packed form of an input or an output, or of its items if it is streamed. */
export interface ValueForm {
  /** Its name on the wire. A streamed value never has the same name as a single one. */
  readonly name: string;
  readonly packed: PackedForm<unknown>;
}

/** The packed forms of a definition. */
export interface FunctionForms {
  readonly input: ValueForm | undefined;
  readonly output: ValueForm | undefined;
  /** Definitions with the same key can share a slot of a link. */
  readonly slotKey: string;
  /** The {@link inputKey} of the input, if it has a form. */
  readonly inputKey: string | undefined;
}

const known = /* @__PURE__ */ new WeakMap<AnyFunction, FunctionForms>();

/** Returns the packed forms of a definition. */
export function formsOf(definition: AnyFunction): FunctionForms {
  let forms = known.get(definition);
  if (forms === undefined) {
    const { id, codec } = definition;
    // Compared by identity: a codec that wraps the default one, for example to encrypt, must not be bypassed.
    const schemas = codec === superjsonCodec ? [definition.input, definition.output] : [];
    const [input, output] = schemas.map(formOf);
    const slotKey = `${id} ${input?.name} ${output?.name}`;
    forms = { input, output, slotKey, inputKey: input && inputKey(id, input.name) };
    known.set(definition, forms);
  }
  return forms;
}

/** Identifies the inputs of one function in one form. */
export function inputKey(id: AnyFunction["id"], formName: string): string {
  return `${id} ${formName}`;
}

function formOf(schema: Schema | undefined): ValueForm | undefined {
  const items = itemSchemaOf(schema);
  const single = items === undefined ? schema : items.item;
  const packed = single && packedFormOf(single);
  return packed && { name: items === undefined ? packed.id : `items/${packed.id}`, packed };
}
