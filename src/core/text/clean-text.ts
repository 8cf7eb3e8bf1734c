/** Sanitizes untrusted text for display. */

/**
 * Truncates a text and replaces its control characters with `?`, so that it is one line and safe
 * for a terminal, web page or log.
 */
export function cleanText(text: string, charactersMax: number): string {
  // Truncate first, so that the cost does not depend on the length of the input.
  return text.slice(0, charactersMax).replace(unprintable, '?');
}

/**
 * Control characters, format characters such as bidirectional overrides, line separators, and lone
 * surrogates.
 */
const unprintable = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;
