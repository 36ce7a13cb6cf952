#!/usr/bin/env bash
# valibot 1.6.0 with TypeScript 7.1.2: `v.optional` of a schema with a recursive input type, such as JSON, compiles
# without an error, but the declaration file that the compiler writes for it is rejected by the same compiler with
# TS5114, "Instantiations of type 'DeepReadonly' appear infinitely circular". TypeScript 6.0.3 rejects it with TS2589.
#
# So a library builds cleanly, and only its users who do not set `skipLibCheck` see the error. The declaration names
# `OptionalSchema`, whose constraint on the default value applies valibot's `DeepReadonly` to the input type. Typing the
# input as `unknown` avoids the error.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-fund --no-audit valibot@1.6.0 ts7@npm:typescript@7.1.2 ts6@npm:typescript@6.0.3
for input in Json unknown; do
  cat >"$input.mts" <<TS
import * as v from "valibot";

export type Json = string | number | boolean | null | readonly Json[] | { readonly [key: string]: Json };
declare const json: v.GenericSchema<$input, Json>;
export const schema = v.optional(json);
TS
done
check() {
  local output
  if output=$(node "node_modules/$1/bin/tsc" --strict --module nodenext "${@:2}"); then echo "accepted"
  else grep -o 'TS[0-9]\+' <<<"$output" | sort -u | xargs; fi
}
actual=$(for compiler in ts7 ts6; do for input in Json unknown; do
  source=$(check "$compiler" --declaration --emitDeclarationOnly --outDir "$compiler" "$input.mts")
  echo "$compiler, input $input: source $source, declaration $(check "$compiler" --noEmit "$compiler/$input.d.mts")"
done; done)
echo "$actual"
expected='ts7, input Json: source accepted, declaration TS5114
ts7, input unknown: source accepted, declaration accepted
ts6, input Json: source accepted, declaration TS2589
ts6, input unknown: source accepted, declaration accepted'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
