// Imports an adapter, uses a map and a queue through the data node whose address it is given, and prints what it has
// loaded for that.
import { registerHooks } from "node:module";

const files = [];
registerHooks({
  load(url, context, next) {
    if (url.startsWith("file:")) files.push(url);
    return next(url, context);
  },
});

// The first use of any of these loads megabytes of locale data.
const locales = [];
for (const [owner, name] of [
  [Number.prototype, "toLocaleString"],
  [Date.prototype, "toLocaleString"],
  [String.prototype, "localeCompare"],
  [Intl, "Collator"],
  [Intl, "DateTimeFormat"],
  [Intl, "NumberFormat"],
]) {
  const note =
    (how) =>
    (...args) => {
      locales.push(new Error(name).stack);
      return how(...args);
    };
  owner[name] = new Proxy(owner[name], {
    apply: note(Reflect.apply),
    construct: note(Reflect.construct),
  });
}

const { createNode, defineMap, defineQueue } = await import("mosaik");
await import("@mosaik/adapters/postgres");
const schema = { "~standard": { version: 1, vendor: "test", validate: (value) => ({ value }) } };
const node = await createNode({ network: "shop", seeds: [process.argv[2]] });
await (await node.open(defineMap("stock", { schema }))).set("nails", 7);
await (await node.open(defineQueue("mails", { schema }))).add("hello");
await node.close();

const builtins = process.moduleLoadList.map((name) => name.replace("NativeModule ", "node:"));
console.log(JSON.stringify({ files, builtins, locales }));
