/**
 * Tests declare what they need besides Node.js and a C compiler. Where the machine lacks it, they are
 * skipped with a reason, which `summary-reporter.ts` prints. A skip without a reason fails the run.
 */
import { describe, type TestOptions } from 'vitest';
import { abilities } from '../../scripts/abilities.mjs';
import { hasDebianPackage } from '../../scripts/debian-packages.mjs';
import { hasDebianSource } from '../../scripts/debian-sources.mjs';

declare module 'vitest' {
  interface TaskMeta {
    skipReason?: string;
  }
}

/**
 * An ability (`scripts/abilities.mjs`), a Debian package, or `source:` and a source package.
 * `full-suite` marks tests that continuous integration has no time for.
 */
export type Requirement =
  | keyof typeof abilities
  | 'full-suite'
  | 'openssh-server'
  | 'openssh-client'
  | 'rsh-redone-server'
  | 'rsh-redone-client'
  | 'iproute2'
  | 'nftables'
  | 'bindfs'
  | 'user-mode-linux'
  | 'systemd'
  | 'nfs-kernel-server'
  | 'nfs-common'
  | 'kmod'
  | 'rsync'
  | 'parallel'
  | 'pdsh'
  | 'distcc'
  | 'ansible-core'
  | 'bash-completion'
  | 'zsh'
  | 'fish'
  | 'netcat-openbsd'
  | 'telnet'
  | 'tmux'
  | 'vim-tiny'
  | 'less'
  | 'man-db'
  | 'mandoc'
  | 'gawk'
  | 'gcc'
  | 'libc6-dev'
  | 'make'
  | 'prometheus'
  | 'chromium'
  | 'cmake'
  | 'ninja-build'
  | 'meson'
  | 'ccache'
  | 'perl'
  | 'procps'
  | 'python3'
  | 'python3-pytest'
  | 'python3-pytest-xdist'
  | 'stress-ng'
  | 'snakemake'
  | 'cargo'
  | 'golang-go'
  | 'gcc-aarch64-linux-gnu'
  | 'qemu-user-static'
  | 'slurm-wlm'
  | 'dpkg'
  | 'dpkg-dev'
  | 'mmdebstrap'
  | 'xz-utils'
  | `source:${string}`;

type SkipOptions = Pick<TestOptions, 'skip' | 'meta'>;

const probed = new Map<Requirement, boolean>();

/** `describe` for tests with these requirements. */
export function describeWith(
  requirements: readonly Requirement[],
  title: string,
  tests: () => void,
): void {
  describe(title, needs(...requirements), tests);
}

/** Options for a test or suite with these requirements: `test('title', needs('root'), () => …)`. */
export function needs(...requirements: readonly Requirement[]): SkipOptions {
  const missing = requirements.filter((each) => !isMet(each));
  if (missing.includes('full-suite')) return skipFor('too slow for CI; run `npm run test:all`');
  if (missing.length === 0) return {};
  const problem = missing.some(isOpenSsh) ? ` (${process.env['DSH_TEST_SSH_PROBLEM']})` : '';
  return skipFor(`needs ${missing.join(', ')}${problem}`);
}

/** Options that skip a test or suite for this reason. Without a reason, the test runs. */
export function skipFor(reason: string | undefined): SkipOptions {
  return reason === undefined ? {} : { skip: true, meta: { skipReason: reason } };
}

/** Whether this machine meets the requirement. Each is probed once per worker. */
export function isMet(requirement: Requirement): boolean {
  if (!probed.has(requirement)) probed.set(requirement, probe(requirement));
  return probed.get(requirement)!;
}

function probe(requirement: Requirement): boolean {
  if (requirement === 'full-suite') return !process.env['DSH_TEST_CI'];
  // `environment.ts` has tried a login.
  if (isOpenSsh(requirement)) return !process.env['DSH_TEST_SSH_PROBLEM'];
  if (requirement.startsWith('source:')) return hasDebianSource(requirement.split(':')[1]);
  if (requirement in abilities) return abilities[requirement as keyof typeof abilities]();
  return hasDebianPackage(requirement);
}

function isOpenSsh(requirement: Requirement): boolean {
  return requirement.startsWith('openssh-');
}
