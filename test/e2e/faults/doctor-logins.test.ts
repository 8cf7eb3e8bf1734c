/** `dshctl doctor` and faults of a login on a node: each is planted, found, and reported with its fix. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { type Clinic, finding, openClinic } from '../../fixtures/doctor-fixture.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
const COMMAND = 'exec sh -c "$SSH_ORIGINAL_COMMAND"';
/** Options of setpriv. The checkout may be below a directory that other users cannot enter. */
const READ_ANYTHING =
  '--securebits +no_setuid_fixup --inh-caps +dac_read_search --ambient-caps +dac_read_search';

describe('dshctl doctor', { tags: ['root', 'openssh-server', 'gcc'] }, () => {
  let clinic: Clinic;
  beforeAll(async () => {
    clinic = await openClinic(folder);
  });
  afterAll(async () => clinic.lab.close());

  /** A file that a Node.js of the login loads before it does anything else. */
  function preload(text: string): string {
    const file = `${folder}/preload-${text.length}.cjs`;
    writeFileSync(file, text);
    return `export NODE_OPTIONS=--require=${file}`;
  }

  /** A directory, first in the PATH of the login, with a program that is a line of shell. */
  function fakeProgram(name: string, line: string): string {
    mkdirSync(`${folder}/fake-${name}`, { recursive: true });
    writeFileSync(`${folder}/fake-${name}/${name}`, `#!/bin/sh\n${line}\n`, {
      mode: 0o755,
    });
    return `export PATH=${folder}/fake-${name}:$PATH`;
  }

  const logins: readonly [string, () => string, string, RegExp, RegExp][] = [
    [
      'a clock that is ahead',
      () => preload('const real = Date.now; Date.now = () => real() + 90_000; // ahead'),
      'clock',
      /1m(2[5-9]|30)s ahead of this one/,
      /NTP/,
    ],
    [
      'another user',
      () =>
        `exec setpriv --reuid 65534 --clear-groups ${READ_ANYTHING} sh -c "$SSH_ORIGINAL_COMMAND"`,
      'user',
      /you have user ID 65534 \(nobody\) there, and 0 on h1/,
      /user with ID 0 there: ssh=USER@h2/,
    ],
    [
      'a directory that is not shared, and files that cannot travel',
      () =>
        `exec unshare --mount sh -c 'mount -t tmpfs none ${folder}/shared; mount --bind /dev/null /dev/fuse; ${COMMAND}'`,
      'files',
      /^cannot show your files there: mount/,
      /NODE REQUIREMENTS in man dsh/,
    ],
    [
      'a directory that is read-only',
      () =>
        `exec unshare --mount sh -c 'mount --bind -o ro ${folder}/shared ${folder}/shared; mount -o remount,bind,ro ${folder}/shared; ${COMMAND}'`,
      'files',
      /not writable there \(EROFS\)/,
      /mount it there with rw/,
    ],
    ['a slow login', () => 'sleep 60', 'login', /no answer within 4s/, /start-up files/],
    [
      'a login that prints without end',
      () => 'exec yes',
      'login',
      /it printed more than 8MiB/,
      /start-up files/,
    ],
    [
      'an answer that ends too early',
      () => `printf 'dsh-doctor-facts:{"user":'; exit 0`,
      'login',
      /ssh h2 failed/,
      /start-up files/,
    ],
    [
      'a login that fails',
      () => 'echo "Account expired" >&2; exit 3',
      'login',
      /Account expired/,
      /start-up files/,
    ],
  ];
  test.each(logins)('finds %s', async (title, gate, check, what, fix) => {
    clinic.setGate('h2', gate());
    if (title === 'a slow login') {
      const { stdout } = await clinic.callDoctor(['--timeout', '4']);
      expect(stdout).toMatch(what);
      expect(stdout).toMatch(fix);
    } else {
      expect(await clinic.findings()).toEqual([finding(check, 'h2', what, fix)]);
    }
    clinic.setGate('h2', undefined);
  });

  test('finds a dshexec of another version, and one that is missing', async () => {
    const real = `${projectDirectory}/bin/dshexec`;
    const other = fakeProgram(
      'dshexec',
      `[ "$1" != --version ] || exec echo dshexec 0.1.9; exec '${real}' "$@"`,
    );
    const call = async (): Promise<string> =>
      (
        await clinic.lab.runFrom('h1', ['dshctl', 'doctor'], {
          directory: `${folder}/shared`,
          environment: { DSH_EXEC: 'dshexec' },
        })
      ).stdout;
    clinic.setGate('h2', other);
    expect(await call()).toMatch(
      /^h2: it has dsh 0\.1\.9, this node has .* \[version\]\n {4}fix: run dshctl up h2\n/,
    );
    clinic.setGate('h2', 'export PATH=/usr/bin:/bin');
    expect(await call()).toMatch(
      /^h2: a login there does not find dshexec.*\[runner\]\n {4}fix: run dshctl up h2/,
    );
    clinic.setGate('h2', undefined);
  });
});
