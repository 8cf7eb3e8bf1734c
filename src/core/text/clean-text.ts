/** Sanitizes untrusted text for display. */

/**
 * Shortens a text and replaces its control characters with `?`, so that it is one line and safe
 * for a terminal, web page or log.
 */
export function cleanText(text: string, charactersMax: number): string {
  // Shorten first, so that the cost does not depend on the length of the input.
  return shortenText(text, charactersMax).replace(unprintable, '?');
}

/** Returns a text of at most `charactersMax` UTF-16 code units. One that is cut ends in `…`. */
export function shortenText(text: string, charactersMax: number): string {
  if (text.length <= charactersMax) return text;
  return `${text.slice(0, charactersMax - 1).replace(cutCharacter, '')}…`;
}

/** What a cut within an emoji leaves at the end of a text. */
const cutCharacter = /\u200d?\p{Cs}?$/u;

/**
 * Control characters, format characters such as bidirectional overrides, line separators, and lone
 * surrogates. The joiner within an emoji stays.
 */
const unprintable = /(?!\u200d\p{Extended_Pictographic})[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
