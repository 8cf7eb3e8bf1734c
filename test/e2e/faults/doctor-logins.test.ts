/**
 * Injects faults into the ssh login on a node, and checks that `dshctl doctor` reports each with
 * its fix.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import {
  type DoctorFixture,
  expectedFinding,
  startDoctorFixture,
} from '../../fixtures/doctor-fixture.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const COMMAND = 'exec sh -c "$SSH_ORIGINAL_COMMAND"';
/**
 * setpriv options that retain read access, because the checkout may be below a directory that other
 * users cannot enter.
 */
const READ_ANYTHING =
  '--securebits +no_setuid_fixup --inh-caps +dac_read_search --ambient-caps +dac_read_search';

describe('dshctl doctor', { tags: ['root', 'openssh-server', 'gcc'] }, () => {
  let fixture: DoctorFixture;
  beforeAll(async () => {
    fixture = await startDoctorFixture(directory);
  });
  afterAll(async () => fixture.lab.close());

  /**
   * Creates a fake program that runs `line`, and returns a shell command that puts it first in the
   * login's PATH.
   */
  function fakeProgram(name: string, line: string): string {
    mkdirSync(`${directory}/fake-${name}`, { recursive: true });
    writeFileSync(`${directory}/fake-${name}/${name}`, `#!/bin/sh\n${line}\n`, {
      mode: 0o755,
    });
    return `export PATH=${directory}/fake-${name}:$PATH`;
  }

  const logins: readonly [string, () => string, string, RegExp, RegExp][] = [
    [
      'a clock that is ahead',
      // The probe is a JavaScript program on standard input.
      () =>
        `{ echo '{ const { now } = Date; Date.now = () => now() + 90_000; }'; cat; } | (${COMMAND}); exit`,
      'clock',
      /1m(2[5-9]|30)s ahead of the local clock/,
      /NTP/,
    ],
    [
      'a login with a different user ID',
      () =>
        `exec setpriv --reuid 65534 --clear-groups ${READ_ANYTHING} sh -c "$SSH_ORIGINAL_COMMAND"`,
      'user',
      /your user ID is 65534 \(nobody\) on this node, but 0 on h1/,
      /user with ID 0: set ssh=USER@h2/,
    ],
    [
      'an unshared directory on a node without FUSE',
      () =>
        `exec unshare --mount sh -c 'mount -t tmpfs none ${directory}/shared; mount --bind /dev/null /dev/fuse; ${COMMAND}'`,
      'files',
      /^cannot mount the remote filesystem: mount/,
      /^use dsh --sync, which needs no root, or /,
    ],
    [
      'a read-only directory',
      () =>
        `exec unshare --mount sh -c 'mount --bind -o ro ${directory}/shared ${directory}/shared; mount -o remount,bind,ro ${directory}/shared; ${COMMAND}'`,
      'files',
      /not writable \(EROFS\)/,
      /mount it with rw/,
    ],
    ['a slow login', () => 'sleep 60', 'login', /no response within 4s/, /startup files/],
    [
      'a login that prints endless output',
      () => 'exec yes',
      'login',
      /output exceeded 8MiB/,
      /startup files/,
    ],
    [
      'a truncated probe response',
      () => `printf 'dsh-doctor-facts:{"user":'; exit 0`,
      'login',
      /^ssh -F \S+ h2 failed/,
      /startup files/,
    ],
    [
      'a login that fails',
      () => 'echo "Account expired" >&2; exit 3',
      'login',
      /Account expired/,
      /startup files/,
    ],
  ];
  test.each(logins)('reports %s', async (title, loginScript, check, problem, fix) => {
    fixture.setLoginScript('h2', loginScript());
    if (title === 'a slow login') {
      const { stdout } = await fixture.runDoctor(['--timeout', '4']);
      expect(stdout).toMatch(problem);
      expect(stdout).toMatch(fix);
    } else {
      expect(await fixture.findings()).toEqual([expectedFinding(check, 'h2', problem, fix)]);
    }
    fixture.setLoginScript('h2', undefined);
  });

  test('reports a dshexec that has a different version or is missing', async () => {
    const real = `${projectDirectory}/bin/dshexec`;
    const other = fakeProgram(
      'dshexec',
      `[ "$1" != --version ] || exec echo dshexec 0.1.9; exec '${real}' "$@"`,
    );
    const call = async (): Promise<string> =>
      (
        await fixture.lab.runFrom('h1', ['dshctl', 'doctor'], {
          directory: `${directory}/shared`,
          environment: { DSH_EXEC: 'dshexec' },
        })
      ).stdout;
    fixture.setLoginScript('h2', other);
    expect(await call()).toMatch(
      /^h2: dsh 0\.1\.9 is installed, but the local node has .* \[version\]\n {4}fix: run dshctl up -e 'ssh -F \S+' h2\n/m,
    );
    fixture.setLoginScript('h2', 'export PATH=/usr/bin:/bin');
    expect(await call()).toMatch(
      /^h2: the login shell cannot find dshexec.*\[runner\]\n {4}fix: run dshctl up -e 'ssh -F \S+' h2/m,
    );
    fixture.setLoginScript('h2', undefined);
  });
});
