import { sanitize } from "../model/sanitize.ts";

/** Text from a peer, sanitised and limited in length. */
export function SafeText({ text, max }: { readonly text: string; readonly max?: number }) {
  return <bdi class="safe-text">{sanitize(text, max)}</bdi>;
}

/** A shortened id with the full id as its tooltip, and a copy button. Browsers offer no clipboard over plain HTTP. */
export function Id({ id, letters = 8 }: { readonly id: string; readonly letters?: number }) {
  const copy = (): void => void navigator.clipboard.writeText(id).catch(() => {});
  return (
    <span class="id" title={sanitize(id, 160)}>
      <code>{sanitize(id.slice(0, letters))}</code>
      {isSecureContext && (
        <button
          type="button"
          class="quiet"
          aria-label={`Copy the id ${sanitize(id.slice(0, letters))}`}
          onClick={copy}
        >
          <svg viewBox="0 0 16 16" width="14" height="14" aria-hidden="true">
            <path class="copy" d="M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3" />
          </svg>
        </button>
      )}
    </span>
  );
}

/** Advice in which the options of commands are never split between lines. */
export function Advice({ text }: { readonly text: string | undefined }) {
  const parts = text?.split(/(--[a-z][a-z-]*)/) ?? [];
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 0 ? (
          part
        ) : (
          <code key={at} class="option">
            {part}
          </code>
        ),
      )}
    </>
  );
}
