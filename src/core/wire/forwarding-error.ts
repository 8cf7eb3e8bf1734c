/**
 * The last line that a failed `dsh-files` prints. It has one or two fields: the problem, and the fix
 * for the node's system (`native/fs/node/namespace/mount-advice.c`).
 */

/** Separates the fields. */
export const FIX_SEPARATOR = '\t';

/** A decoded line. Its message contains both fields. */
export class ForwardingError extends Error {
  readonly problem: string;
  readonly fix: string | undefined;

  constructor(line: string) {
    const fields = line.split(FIX_SEPARATOR);
    super(fields.join('; '));
    [this.problem = '', this.fix] = fields;
  }
}
