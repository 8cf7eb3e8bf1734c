/**
 * Tests declare what they need besides Node.js and a C compiler as vitest tags:
 * `test('title', { tags: ['root', 'fuse'] }, …)`. A tag that this machine cannot satisfy skips its
 * tests, and its description is the reason. vitest rejects tags that are not defined here.
 */
import type { TestTagDefinition } from 'vitest/config';
import { startLoopbackLab } from '../../lab/loopback.ts';
import { abilities } from '../../scripts/abilities.mjs';
import { listMissing, packagesOfTests } from '../../scripts/debian-packages.mjs';
import { hasDebianSource, sourceNames } from '../../scripts/debian-sources.mjs';

const openSsh = ['openssh-server', 'openssh-client'];
const condaReason = 'needs DSH_TEST_CONDA_NODE, a conda environment with Node.js';

/**
 * Probes the machine, and returns a tag for each ability, Debian package and source package
 * (`source:NAME`), plus `full-suite` for tests that are too slow for CI. Throws in CI if ssh fails.
 */
export async function defineRequirementTags(isCi: boolean): Promise<TestTagDefinition[]> {
  const sshProblem = await findSshProblem();
  if (sshProblem && isCi) throw new Error(`CI needs ssh: ${sshProblem}`);
  // For `ssh-lab.ts`, which falls back to the embedded transport.
  process.env['DSH_TEST_SSH_PROBLEM'] = sshProblem;
  // For strace, the ability also covers the package.
  const packages = packagesOfTests.filter(
    ({ name }) => !openSsh.includes(name) && !(name in abilities),
  );
  const missing = listMissing(packages);
  return [
    defineTag('full-suite', !isCi, 'too slow for CI; run `npm run test:all`'),
    defineTag('conda-node', Boolean(process.env['DSH_TEST_CONDA_NODE']), condaReason),
    ...openSsh.map((name) => defineTag(name, !sshProblem, `needs ssh (${sshProblem})`)),
    ...Object.entries(abilities).map(([name, probe]) => defineTag(name, probe())),
    ...packages.map(({ name }) => defineTag(name, !missing.includes(name))),
    ...sourceNames.map((name) => defineTag(`source:${name}`, hasDebianSource(name))),
  ];
}

function defineTag(name: string, isMet: boolean, reason = `needs ${name}`): TestTagDefinition {
  return isMet ? { name } : { name, skip: true, description: reason };
}

/** Tries a login, because an sshd may be installed and still refuse this account. Empty if it works. */
async function findSshProblem(): Promise<string> {
  try {
    const lab = await startLoopbackLab({ hosts: 1, daemons: false });
    const login = lab.runFrom('h1', [...lab.remoteShell.split(' '), 'h1', 'true']);
    const { status, stderr } = await login.finally(() => lab.close());
    return status === 0 ? '' : `a login with ssh failed: ${stderr.trim()}`;
  } catch (error) {
    return (error as Error).message.replace(/\s+/g, ' ');
  }
}
