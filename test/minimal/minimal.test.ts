/**
 * The README's two commands on a new machine that has no sshd and no ssh client. These tests use the
 * last commit, not the working tree, and keep their output in `build/minimal-*.log`.
 */
import { expect, test } from 'vitest';
import { projectDirectory } from '../../lab/project.ts';
import { describeWith } from '../support/lab-requirements.ts';
import { runOnMinimalDebian, type Variant } from './machine.ts';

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

describeWith(
  ['full-suite', 'root', 'privileged-namespaces', 'mmdebstrap'],
  'npm run demo and npm test pass and change nothing',
  () => {
    test.each(Object.entries(variants))('%s', async (name, variant) => {
      const line = '! command -v ssh && ! [ -e /usr/sbin/sshd ] && npm run demo && npm test';
      const log = `${projectDirectory}/build/minimal-${name}.log`;
      const { status, stdout, stderr, changes } = await runOnMinimalDebian(variant, line, log);

      expect.soft(status, stdout.slice(-3000) + stderr).toBe(0);
      const transport = variant.isWithoutArchives
        ? 'the embedded transport (ssh was skipped)'
        : 'ssh';
      expect
        .soft(/^main job .*/m.exec(stdout)?.[0])
        .toBe(`main job passed: a build on four hosts over ${transport}`);
      // npm caches compiled code in /tmp, and a compiler leaves its file there when its host is killed.
      const harmless = /^\/tmp($|\/node-compile-cache|\/cc\w{6}\.s$)/;
      expect(changes.filter((path) => !harmless.test(path))).toEqual([]);
    });
  },
);
