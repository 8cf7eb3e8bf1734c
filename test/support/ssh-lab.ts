import type { Lab, LabOptions } from '../../lab/cluster.ts';
import { startEmbeddedLab, startLoopbackLab } from '../../lab/loopback.ts';
import { isMet } from './lab-requirements.ts';

/** How the hosts of `startLab` reach each other, for the title of a suite. */
export const transport = isMet('openssh-server')
  ? 'over ssh'
  : 'over the embedded transport (ssh was skipped)';

/** A lab for tests that must never be skipped: with a real sshd if possible, and otherwise without. */
export function startLab(options: LabOptions): Promise<Lab> {
  return isMet('openssh-server') ? startLoopbackLab(options) : startEmbeddedLab(options);
}
