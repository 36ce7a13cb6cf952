import ts from "typescript";
import { lineOf, type SourceModule, visit } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

const form = 'PLANTED: if (globalThis.plantedBug === "name" && …) …';

/** The name of a planted bug, where it is planted or listed. */
interface Mention {
  readonly name: string;
  readonly module: SourceModule;
  readonly node: ts.Node;
}

/**
 * A planted bug has the one form that does nothing until the simulator asks for it, and that the build drops. Each is
 * listed in the `planted-bugs.ts` of a workload, and each listed bug is planted. A package with such a list has the
 * test that runs its bugs.
 */
export const plantedBugs: Rule = ({ modules }) => {
  const found: Violation[] = [];
  const report = ({ module, node }: Omit<Mention, "name">, problem: string, fix: string): void => {
    const line = lineOf(module.ast, node);
    found.push({ rule: "planted-bugs", file: module.path, line, problem, fix });
  };
  const planted: Mention[] = [];
  const listed: Mention[] = [];
  for (const module of modules.values()) {
    const folder = /^(packages\/[^/]+\/test)\/(.+\/)?planted-bugs\.ts$/.exec(module.path)?.[1];
    if (folder !== undefined) {
      listed.push(...listedIn(module));
      const test = `${folder}/simulation/planted-bugs.integration.test.ts`;
      if (!modules.has(test))
        report(
          { module, node: module.ast },
          "no test runs these bugs",
          `call plantedBugsSuite in ${test}`,
        );
    }
    if (module.kind === "test" || module.kind === "outside") continue;
    const guards = new Set<ts.Node>();
    visit(module.ast, (node) => {
      if (ts.isLabeledStatement(node) && node.label.text === "PLANTED") {
        const guard = guardOf(node.statement);
        if (guard === undefined)
          return report({ module, node }, "a planted bug has another form", `write ${form}`);
        guards.add(guard.read);
        planted.push({ name: guard.name, module, node });
      } else if (readsPlantedBug(node) && !guards.has(node)) {
        report({ module, node }, "the build would keep this use of plantedBug", `write ${form}`);
      }
    });
  }
  for (const bug of planted) {
    if (listed.some(({ name }) => name === bug.name)) continue;
    report(bug, `no workload lists "${bug.name}"`, "add it to a simulation/planted-bugs.ts");
  }
  for (const bug of listed) {
    if (planted.some(({ name }) => name === bug.name)) continue;
    report(bug, `"${bug.name}" is not planted`, "plant it again, or take it off the list");
  }
  return found;
};

/** True for the expression `globalThis.plantedBug`. */
export function readsPlantedBug(node: ts.Node): boolean {
  return ts.isPropertyAccessExpression(node) && node.getText() === "globalThis.plantedBug";
}

/** The comparison with which an `if` without an `else` begins, if that comparison asks for a planted bug. */
function guardOf(statement: ts.Statement): { read: ts.Node; name: string } | undefined {
  if (!ts.isIfStatement(statement) || statement.elseStatement !== undefined) return undefined;
  let first = statement.expression;
  while (isOperation(first, ts.SyntaxKind.AmpersandAmpersandToken)) first = first.left;
  if (!isOperation(first, ts.SyntaxKind.EqualsEqualsEqualsToken)) return undefined;
  const { left, right } = first;
  if (!readsPlantedBug(left) || !ts.isStringLiteral(right)) return undefined;
  return { read: left, name: right.text };
}

function isOperation(node: ts.Node, operator: ts.BinaryOperator): node is ts.BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === operator;
}

function listedIn(module: SourceModule): Mention[] {
  const listed: Mention[] = [];
  visit(module.ast, (node) => {
    if (!ts.isPropertyAssignment(node) || node.name.getText() !== "name") return;
    if (ts.isStringLiteral(node.initializer))
      listed.push({ name: node.initializer.text, module, node });
  });
  return listed;
}
