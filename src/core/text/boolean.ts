/** Parses boolean settings. `native/client/options/option-values.c` accepts the same syntax. */

/** Describes the valid values, for error messages. */
export const BOOLEAN_SYNTAX = '1, true, yes or on, or 0, false, no or off';

/**
 * Parses a boolean, ignoring case and trailing blanks, which make leaves before a comment. Empty
 * text is false. Returns undefined if the text is invalid.
 */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(?:1|true|yes|on)[ \t]*$/i.test(text)) return true;
  return /^(?:0|false|no|off)?[ \t]*$/i.test(text) ? false : undefined;
}

/**
 * Returns whether a boolean environment variable is on. An unset variable is off.
 *
 * @throws A one-line error if its value is invalid.
 */
export function isVariableOn(
  environment: Readonly<Record<string, string | undefined>>,
  name: string,
): boolean {
  const text = environment[name] ?? '';
  const value = parseBoolean(text);
  if (value === undefined) throw new Error(`${name} ${text}: expected ${BOOLEAN_SYNTAX}`);
  return value;
}
