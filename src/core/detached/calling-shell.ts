/** Decides on whose behalf `dshctl wait` runs, so that it can count the jobs of that shell or script. */

/** A process in the lineage of `dshctl wait`. */
export interface Ancestor {
  readonly argv: readonly string[];
  /** Whether it is a fork of its parent that has executed no program, as in `$(...)`. */
  readonly isSubshell: boolean;
}

/**
 * Returns how many processes at the start of `lineage` may be the calling shell. The job service
 * takes the first of them that has submitted a job.
 *
 * These are dshctl itself, because a shell may replace itself with its last command; any subshells
 * and wrappers, such as `timeout 1h dshctl wait --all`; and the process above those.
 *
 * @param lineage dshctl, followed by its ancestors.
 * @param args The arguments of dshctl, with which those of a wrapper end.
 */
export function countCallingShells(lineage: readonly Ancestor[], args: readonly string[]): number {
  const isWrapper = ({ argv }: Ancestor): boolean =>
    argv.slice(-args.length).join('\0') === args.join('\0');
  const index = lineage.findIndex(
    (each, depth) => depth > 0 && !each.isSubshell && !isWrapper(each),
  );
  return index < 0 ? lineage.length : index + 1;
}
