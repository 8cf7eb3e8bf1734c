/**
 * Text that is safe for a terminal, a page or a log: one line of limited length, without
 * controls.
 */
export function cleanText(text: string, charactersMax: number): string {
  // Cut first, so that cleaning a long text takes no long time.
  return text.slice(0, charactersMax).replace(unshowable, '?');
}

/** Control characters, characters that reverse the text direction, and lone surrogates. */
const unshowable = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
