#!/usr/bin/env bash
# Node.js 24.21: `await using` throws "Symbol(Symbol.asyncDispose) is not a function" if the method is a bound
# function or a proxy of a function. The specification only asks that it be callable.
# Known upstream: https://github.com/nodejs/node/issues/65482
#
# This affects wrappers that hand out `method.bind(target)`, as proxies around classes with private fields usually do.
set -euo pipefail
node --version
actual=$(node --input-type=module <<'JS'
const plain = () => {};
for (const [name, method] of Object.entries({ plain, bound: plain.bind(null), proxy: new Proxy(plain, {}) })) {
  try {
    await using _ = { [Symbol.asyncDispose]: method };
    console.log(`${name}: accepted`);
  } catch (error) {
    console.log(`${name}: ${error.message}`);
  }
}
JS
)
echo "$actual"
expected='plain: accepted
bound: Symbol(Symbol.asyncDispose) is not a function
proxy: Symbol(Symbol.asyncDispose) is not a function'
[ "$actual" = "$expected" ] || { echo "the behaviour has changed"; exit 1; }
