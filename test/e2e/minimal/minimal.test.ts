/**
 * Runs `npm run demo` and `npm test` on a fresh system without an sshd or an ssh client. These
 * tests use the last commit, not the working tree, and save their output in `build/minimal-*.log`.
 */
import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { runOnMinimalDebian, type Variant } from './minimal-debian.ts';

const variants: Readonly<Record<string, Variant>> = {
  'debian-11': { user: 'anna', release: 'bullseye' },
  'debian-12': { user: 'anna', release: 'bookworm' },
  'debian-13': { user: 'anna', release: 'trixie', isPrivate: true },
  container: { user: 'root', isPrivate: true, isConfined: true },
  'without-ssh': { user: 'anna', isPrivate: true, isWithoutArchives: true },
};

describe('npm run demo and npm test pass and leave only caches outside the clone', {
  tags: ['root', 'privileged-namespaces', 'mmdebstrap'],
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
    expect.soft(report.includes('skipped, needs ssh')).toBe(variant.isWithoutArchives ?? false);
    expect.soft(/^ ✓ .*forwarded-build\.test\.ts/m.test(report)).toBe(!variant.isConfined);
    expect.soft(report.split(' Test Files ')[1]?.split('\n').length).toBeLessThanOrEqual(24);
    // npm caches compiled code in /tmp, and a compiler leaves its temporary file behind when its
    // host is killed.
    const harmless = /^\/tmp($|\/node-compile-cache|\/cc\w{6}\.s$)/;
    // Any use of dsh creates the user's private directories, with their small caches.
    const own = `dsh-${variant.user === 'root' ? 0 : 1000}`;
    const caches = new RegExp(
      `^(/var)?(/tmp(/${own}(/compiled.*|/history|/profiles.*|/transports)?)?)?$`,
    );
    // npm creates its cache directory, which stays empty.
    const npmCache = /^\/(root|home\/anna)(\/\.npm)?$/;
    const expected = [harmless, caches, npmCache];
    expect(changes.filter((path) => !expected.some((each) => each.test(path)))).toEqual([]);
  });
});
