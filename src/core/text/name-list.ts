/** Formats lists of names for messages. */

const LISTED_NAMES_MAX = 20;

/** Joins names with commas. A long list ends with the number of further names. */
export function formatNames(names: readonly string[]): string {
  const listed = names.slice(0, LISTED_NAMES_MAX).join(', ');
  const others = names.length - LISTED_NAMES_MAX;
  return others > 0 ? `${listed} and ${others} more` : listed;
}
