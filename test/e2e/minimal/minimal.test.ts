/**
 * Runs `npm run demo` and `npm test` on a fresh system without an sshd or an ssh client. These
 * tests use the last commit, not the working tree, and save their output in `build/minimal-*.log`.
 */
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { runOnMinimalDebian, type Variant } from './minimal-debian.ts';

const variants: Readonly<Record<string, Variant>> = {
  'root-plain': { user: 'root' },
  'user-plain': { user: 'anna' },
  'root-private': { user: 'root', isPrivate: true },
  'user-private': { user: 'anna', isPrivate: true },
  'container-other-release': {
    user: 'root',
    isPrivate: true,
    isConfined: true,
    isOtherRelease: true,
  },
  'user-other-release': { user: 'anna', isPrivate: true, isOtherRelease: true },
  'without-ssh': { user: 'anna', isPrivate: true, isWithoutArchives: true },
};

describe('npm run demo and npm test pass and change nothing outside the clone', {
  tags: ['full-suite', 'root', 'privileged-namespaces', 'mmdebstrap'],
}, () => {
  test.each(Object.entries(variants))('%s', async (name, variant) => {
    const line = '! command -v ssh && ! [ -e /usr/sbin/sshd ] && npm run demo && npm test';
    const log = `${projectDirectory}/build/minimal-${name}.log`;
    const { status, stdout, stderr, changes } = await runOnMinimalDebian(variant, line, log);

    expect.soft(status, stdout.slice(-3000) + stderr).toBe(0);
    // Without ssh, the build test runs commands directly and skips only the tests that need an
    // sshd.
    const report = stripVTControlCharacters(stdout);
    expect.soft(report).toMatch(/^ ✓ .*test\/e2e\/make\/build\.test\.ts \(\d+ tests/m);
    const reason = /^ ↓ test\/e2e\/make\/build\.test\.ts .*?: (needs \w+)/m.exec(report)?.[1];
    expect.soft(reason).toBe(variant.isWithoutArchives ? 'needs ssh' : undefined);
    // npm caches compiled code in /tmp, and a compiler leaves its temporary file behind when its
    // host is killed.
    const harmless = /^\/tmp($|\/node-compile-cache|\/cc\w{6}\.s$)/;
    expect(changes.filter((path) => !harmless.test(path))).toEqual([]);
  });
});
