/** What a shell should offer for a value, judging by its placeholder in the help. */
import type { ValueSpec } from '../command-spec.ts';

/** `dshctl __complete` prints the nodes and jobs. Shells know the other kinds themselves. */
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

const kinds: Readonly<Record<string, ValueKind>> = {
  NODE: 'nodes',
  'NODE,...': 'node-list',
  JOB: 'jobs',
  HOST: 'hosts',
  USER: 'users',
  FILE: 'files',
  DIR: 'directories',
  COMMAND: 'command',
};

/** Returns the kind of a value. An absent value is `none`, like one that cannot be completed. */
export function kindOf(value: ValueSpec | undefined): ValueKind {
  if (value === undefined) return 'none';
  return value.choices.length > 0 ? 'choices' : (kinds[value.placeholder] ?? 'none');
}
