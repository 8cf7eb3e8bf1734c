import type { Lab, LabOptions } from '../../lab/cluster.ts';
import { startEmbeddedLab, startLoopbackLab } from '../../lab/loopback.ts';

const hasSsh = !process.env['DSH_TEST_SSH_PROBLEM'];

/** How the hosts of `startLab` reach each other, for the title of a suite. */
export const transport = hasSsh ? 'over ssh' : 'over the embedded transport (ssh was skipped)';

/** A lab for tests that must never be skipped: with a real sshd if possible, and otherwise without. */
export function startLab(options: LabOptions): Promise<Lab> {
  if (!hasSsh) return startEmbeddedLab(options);
  // dsh-classic logs in for each command, and the default key exchange is much slower.
  return startLoopbackLab({ sshdOptions: ['KexAlgorithms curve25519-sha256'], ...options });
}
