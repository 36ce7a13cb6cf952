// esbuild 0.28.2 compiles `using` to code that keeps the block's error in a `var`, and never resets it. If a loop catches
// that error, every later round throws it again, but only in the built package. A function around the block avoids that.

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { expect, it } from "vitest";

function isTriedInLoop(declaration: ts.Node): boolean {
  let isTried = false;
  for (let node = declaration; node.parent && !ts.isFunctionLike(node); node = node.parent) {
    if (isTried && ts.isIterationStatement(node, false)) return true;
    isTried ||= ts.isTryStatement(node) && node.catchClause !== undefined;
  }
  return false;
}

it("no loop catches the error of a block with `using` in the same function", {
  tags: "slow",
}, () => {
  const root = join(import.meta.dirname, "../..");
  const places: string[] = [];
  for (const path of globSync("{packages,apps}/*/src/**/*.ts", { cwd: root })) {
    const text = readFileSync(join(root, path), "utf8");
    if (path.endsWith(".test.ts") || !text.includes("using ")) continue;
    const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
    const visit = (node: ts.Node): void => {
      const isUsing = ts.isVariableDeclarationList(node) && (node.flags & ts.NodeFlags.Using) !== 0;
      if (isUsing && isTriedInLoop(node)) places.push(`${path}: ${node.getText()}`);
      ts.forEachChild(node, visit);
    };
    visit(file);
  }
  expect(places).toEqual([]);
});
