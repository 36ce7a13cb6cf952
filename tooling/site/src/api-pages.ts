import {
  type Comment,
  type DeclarationReflection,
  type InlineTagDisplayPart,
  Reflection,
  ReflectionKind,
  type SignatureReflection,
} from "typedoc";
import type { MarkdownThemeContext } from "typedoc-plugin-markdown";
import { type Api, type Page, signaturesOf, taskOfDeclaration } from "./api-model.ts";
import { pageOfEntryPoint } from "./api-tasks.ts";

interface Context {
  readonly theme: MarkdownThemeContext;
  readonly api: Api;
  /** The names that a docstring may link to even if the reference does not show them. */
  readonly knownNames: ReadonlySet<string>;
}

/** The Markdown of a page of the API reference. */
export function renderPage(context: Context, page: Page): string {
  const { theme, api } = context;
  const blocks: string[] = [];
  if ("task" in page) {
    const { title, guide } = page.task;
    blocks.push(`# API: ${title}`, `For an introduction, read [the guide](/${guide}).`);
    for (const { title, declaration, isMember } of page.sections) {
      blocks.push(`${isMember ? "###" : "##"} ${title}`);
      if (!isMember) blocks.push(origin(declaration, api.exportedBy.get(declaration)));
      blocks.push(...describe(context, declaration));
    }
  } else {
    blocks.push(`# ${page.entryPoint}`, ...comment(context, page.model.comment), "## Exports");
    for (const [task, exports] of Map.groupBy(page.exports, taskOfDeclaration)) {
      const links = exports.map((each) => `[\`${each.name}\`](${theme.urlTo(each)})`);
      blocks.push(`- **${task.title}:** ${links.join(", ")}`);
    }
  }
  return `${blocks.filter((block) => block !== "").join("\n\n")}\n`;
}

function origin({ kind }: DeclarationReflection, entryPoint: string | undefined): string {
  if (entryPoint === undefined) return "_This type appears in signatures. You do not import it._";
  const link = `[\`${entryPoint}\`](/api/${pageOfEntryPoint(entryPoint)}.md)`;
  return `_${ReflectionKind.singularString(kind)} from ${link}_`;
}

function describe(context: Context, declaration: DeclarationReflection): string[] {
  const signatures = signaturesOf(declaration);
  // The fields of an object type have their own headings.
  const hasFields =
    declaration.type?.type === "reflection" && declaration.type.declaration.children;
  const showsType = declaration.type && !(hasFields && declaration.kindOf(ReflectionKind.Variable));
  const own = showsType ? [oneLine(context.theme.partials.declarationTitle(declaration))] : [];
  // TypeDoc gives the docstring of a property that holds a function to the signature of that function.
  const inner = declaration.type?.type === "reflection" ? declaration.type.declaration : undefined;
  const [called] = inner?.signatures ?? [];
  const docstring = declaration.comment ?? called?.comment;
  if (declaration.kindOf(ReflectionKind.FunctionOrMethod | ReflectionKind.Accessor)) {
    return signatures.flatMap((each, index) =>
      signature(context, each, each.comment ?? (index === 0 ? docstring : undefined)),
    );
  }
  return [
    ...own,
    ...comment(context, docstring, called),
    ...signatures.flatMap((each) => signature(context, each, each.comment)),
  ];
}

function signature(context: Context, model: SignatureReflection, docstring?: Comment): string[] {
  const title = context.theme.partials.signatureTitle(model);
  const isGetter = model.kindOf(ReflectionKind.GetSignature);
  const line = oneLine(isGetter ? title.replace("()", "") : title);
  return [line, ...comment(context, docstring, model)];
}

/** A docstring: the summary, the parameters, the result, the errors and the examples, in this order. */
function comment(context: Context, docstring?: Comment, called?: SignatureReflection): string[] {
  const text = (parts: Comment["summary"] = []): string =>
    parts
      .map((part) => (part.kind === "inline-tag" ? link(context, part) : part.text))
      .join("")
      .trim();
  const tags = (name: `@${string}`): string[] =>
    (docstring?.getTags(name) ?? []).map(({ content }) => text(content));
  const parameters = (called?.parameters ?? [])
    .filter((each) => each.comment?.summary.length)
    .map((each) => `- \`${each.name}\`: ${text(each.comment?.summary)}`);
  return [
    text(docstring?.summary),
    parameters.join("\n"),
    ...tags("@returns").map((each) => `**Returns:** ${each}`),
    ...tags("@throws").map((each) => `**Throws:** ${each}`),
    ...tags("@example"),
  ];
}

/**
 * A link tag. A docstring may name any declaration of the reference, even if its file does not import that name.
 * A name that exists but is not in the reference is shown as code.
 */
function link({ theme, api, knownNames }: Context, { target, text }: InlineTagDisplayPart): string {
  const isShown = target instanceof Reflection && api.urls.has(target);
  const found = isShown ? target : api.byName.get(text);
  const label = /^[\w.]+$/.test(text) ? `\`${text}\`` : text;
  if (found !== undefined) return `[${label}](${theme.urlTo(found)})`;
  if (typeof target === "string") return `[${label}](${target})`;
  if (target === undefined && !knownNames.has(text)) {
    console.warn(`${theme.page.url}: unknown name in {@link ${text}}`);
  }
  return label;
}

/** A signature on one line. It is set in a fixed-width font as a whole, so its parts need no code spans. */
function oneLine(title: string): string {
  return title
    .replaceAll(/`(readonly|optional|const)` /g, "")
    .replaceAll(/`([\w?]+)`/g, (_, word: string) => word.replaceAll("_", "\\_"))
    .replaceAll(/\s*\n\s*/g, " ");
}
