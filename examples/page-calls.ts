// calls.mts — npm install mosaik zod vite
import { createNode, defineFunction } from "mosaik";
import { z } from "zod";

const Quote = defineFunction("pricing.quote", {
  input: z.object({ sku: z.string() }),
  output: z.object({ cents: z.number() }),
});

if ("document" in globalThis) {
  // In the browser: join the network and call the function.
  const invite = decodeURIComponent(location.hash.slice(1));
  const node = await createNode({ network: "page-calls", tags: ["page"], seeds: [invite] });
  const { cents } = await node.functions.call(Quote, { sku: "nail" });
  document.body.append(`a nail costs ${cents} cents`);
} else {
  // In Node.js: serve the function, and a page that has this same file as its script.
  const node = await createNode({
    network: "page-calls",
    tags: ["pricing"],
    listen: ["ws://127.0.0.1:0", "127.0.0.1:0"],
    mdns: true, // lets the tools on this machine find the node
  });
  node.functions.serve(Quote, ({ sku }, { caller }) => {
    console.log(`${node.nameOf(caller.peer)} asks for the price of a ${sku}`);
    return { cents: sku.length };
  });
  const [{ createServer }, { build }] = await Promise.all([import("node:http"), import("vite")]);
  const built = await build({
    logLevel: "error",
    build: {
      write: false,
      target: "es2024",
      rolldownOptions: { input: import.meta.filename, external: ["vite", "node:http"] },
    },
  });
  const files = "output" in built ? built.output : [];
  const server = createServer((request, response) => {
    const file = files.find(({ fileName }) => request.url === `/${fileName}`);
    const page = `<!doctype html><script type="module" src="/${files[0]?.fileName}"></script>`;
    response.writeHead(200, { "content-type": file ? "text/javascript" : "text/html" });
    response.end(file?.type === "chunk" ? file.code : page);
  });
  server.listen(0, "127.0.0.1", () => {
    const address = server.address();
    const port = typeof address === "object" ? address?.port : 0;
    console.log(`open http://127.0.0.1:${port}/#${encodeURIComponent(node.invite())}`);
  });
}
