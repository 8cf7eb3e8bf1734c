/** Maps the placeholder of an option value or argument to the kind of completion that it needs. */
import type { ValueSpec } from '../command-spec.ts';

/**
 * A source of completion candidates. `dshctl __complete` lists nodes and jobs, and the shell
 * provides the rest.
 */
export type ValueKind =
  | 'choices'
  | 'nodes'
  | 'node-list'
  | 'jobs'
  | 'hosts'
  | 'users'
  | 'files'
  | 'directories'
  | 'command'
  | 'none';

const kindsByPlaceholder: Readonly<Record<string, ValueKind>> = {
  NODE: 'nodes',
  'NODE,...': 'node-list',
  JOB: 'jobs',
  HOST: 'hosts',
  USER: 'users',
  FILE: 'files',
  DIR: 'directories',
  COMMAND: 'command',
};

/**
 * Returns the completion kind for a value, or `none` if the value is absent or cannot be completed.
 */
export function valueKindOf(value: ValueSpec | undefined): ValueKind {
  if (value === undefined) return 'none';
  return value.choices.length > 0 ? 'choices' : (kindsByPlaceholder[value.placeholder] ?? 'none');
}
