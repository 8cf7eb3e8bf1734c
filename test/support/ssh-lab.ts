import type { Lab, LabOptions } from '../../lab/cluster.ts';
import { startEmbeddedLab, startLoopbackLab } from '../../lab/loopback.ts';
import { isMet } from './lab-requirements.ts';

/** How the hosts of `startLab` reach each other, for the title of a suite. */
export const transport = isMet('openssh-server')
  ? 'over ssh'
  : 'over the embedded transport (ssh was skipped)';

/** A lab for tests that must never be skipped: with a real sshd if possible, and otherwise without. */
export function startLab(options: LabOptions): Promise<Lab> {
  if (!isMet('openssh-server')) return startEmbeddedLab(options);
  // dsh-classic logs in for each command, and the default key exchange is much slower.
  return startLoopbackLab({ sshdOptions: ['KexAlgorithms curve25519-sha256'], ...options });
}
