/** Keeps the credentials that an environment stores in its own files from an untrusted host. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { listStoredCredentials, SEND_VARIABLE } from '../../core/credentials.ts';
import type { Snapshot } from '../snapshot.ts';

/** The files in which conda, virtualenv and pip let users set variables and registries. */
const SETTINGS = [
  'conda-meta/state',
  'etc/conda/{activate.d,env_vars.d}/*',
  'bin/{activate,activate.*sh,postactivate}',
  'pip.conf',
];

/** Throws if a copy of the snapshot's environments would give `host` a credential. */
export function checkStoredCredentials({ environments }: Snapshot, host: string): void {
  const variables = [`${SEND_VARIABLE}=${process.env[SEND_VARIABLE] ?? ''}`];
  const paths = environments.flatMap(({ root }) =>
    globSync(SETTINGS, { cwd: root }).map((name) => `${root}/${name}`),
  );
  for (const path of paths.toSorted()) {
    if (!statSync(path, { throwIfNoEntry: false })?.isFile()) continue;
    const names = listStoredCredentials(readFileSync(path, 'utf8'), variables);
    if (names.length === 0) continue;
    throw new Error(
      `${host} is not trusted, and ${path} would give it ${names.join(', ')}; remove the value from that file, or to send it, set ${SEND_VARIABLE}=${names.join(',')}`,
    );
  }
}
