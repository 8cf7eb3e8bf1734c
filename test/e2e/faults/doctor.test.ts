/** `dshctl doctor` with planted faults: it reports each with its fix, and nothing else. */
import { appendFileSync, chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Clinic, finding, openClinic } from '../../fixtures/doctor-fixture.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();

describe('dshctl doctor', { tags: ['root', 'openssh-server', 'gcc'] }, () => {
  let clinic: Clinic;
  beforeAll(async () => {
    clinic = await openClinic(folder);
  });
  afterAll(async () => clinic.lab.close());

  /** Without the planted fault, there are no findings. */
  async function expectFinding(...words: Parameters<typeof finding>): Promise<void> {
    expect(await clinic.findings()).toEqual([finding(...words)]);
  }

  test('finds nothing in a sound cluster, and leaves nothing behind', async () => {
    expect(await clinic.callDoctor()).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^3 nodes, \d+ checks: no problems\n$/),
      stderr: '',
    });
    expect(readdirSync(`${folder}/shared`)).toEqual([]);
  });

  test('finds what keeps ssh out', async () => {
    const { lab } = clinic;
    const known = readFileSync(`${lab.directory}/known_hosts`, 'utf8');
    const change = (text: string): void => writeFileSync(`${lab.directory}/known_hosts`, text);
    const [first, second, third] = known.split('\n');

    change(`${first}\n${third}\n`);
    await expectFinding('host-key', 'h2', /host key of h2 is not known/, /ssh h2 once/);
    change(
      `${first}\n${second!.split(' ')[0]} ${third!.split(' ').slice(1).join(' ')}\n${third}\n`,
    );
    await expectFinding('host-key', 'h2', /has changed since/, /ssh-keygen -R h2/);
    change(known);

    const key = readFileSync(`${lab.directory}/key.pub`, 'utf8');
    writeFileSync(`${lab.directory}/key.pub`, '');
    expect((await clinic.findings()).map(({ check, node }) => `${node} ${check}`)).toEqual([
      'h2 login',
      'h3 login',
    ]);
    writeFileSync(`${lab.directory}/key.pub`, key);

    const config = readFileSync(`${lab.directory}/ssh_config`, 'utf8');
    const changed = config.replace(/(Host h2\n +HostName) .*/, '$1 h2.invalid');
    writeFileSync(`${lab.directory}/ssh_config`, changed);
    await expectFinding('connection', 'h2', /cannot find the host 'h2'/, /\/etc\/hosts/);
    writeFileSync(`${lab.directory}/ssh_config`, config);

    await lab.host('h2').kill('sshd');
    await expectFinding('connection', 'h2', /cannot connect to h2/, /systemctl status ssh/);
    await lab.host('h2').startSshd();
  });

  test('accepts cluster files that list only neighbours', async () => {
    for (const [host, other] of [
      ['h2', 'h3'],
      ['h3', 'h2'],
    ] as const) {
      const file = clinic.file(host, 'cluster');
      writeFileSync(file, withoutLine(file, other));
      await clinic.stopDaemon(host);
      await clinic.startDaemon(host);
    }
    for (const host of ['h2', 'h3']) {
      await clinic.waitFor('h1', host, ['ok', 'low-memory']);
      await clinic.waitFor(host, 'h1', ['ok', 'low-memory']);
    }
    expect(await clinic.findings()).toEqual([]);
    await clinic.heal();
  });

  test('finds a daemon that is gone, and one that hangs', async () => {
    await clinic.stopDaemon('h2');
    await expectFinding('daemon', 'h2', /no dshd answers at/, /^run dshctl up h2, or /);
    await clinic.startDaemon('h2');
    await clinic.stopDaemon('h2', 'SIGSTOP');
    await expectFinding('daemon', 'h2', /does not answer/, /restart/);
    await clinic.stopDaemon('h2', 'SIGCONT');
    await clinic.waitFor('h1', 'h2', ['ok', 'low-memory']);
  });

  const settings: readonly [string, () => void, string, RegExp, RegExp][] = [
    [
      'another cluster file',
      () =>
        writeFileSync(
          clinic.file('h2', 'cluster'),
          withoutLine(clinic.file('h2', 'cluster'), 'h1'),
        ),
      'cluster-file',
      /its own dshd does not list h1$/,
      /^add h1 to the cluster file of h2/,
    ],
    [
      'another key',
      () => {
        chmodSync(clinic.file('h2', 'key'), 0o600);
        writeFileSync(clinic.file('h2', 'key'), `7 ${'ab'.repeat(32)}\n`);
      },
      'key',
      /has another key than that of h1/,
      /give it the key of h1/,
    ],
    [
      'no key',
      () =>
        writeFileSync(
          clinic.file('h2', 'dshd.conf'),
          readFileSync(clinic.file('h2', 'dshd.conf'), 'utf8').replace(
            /^key = .*$/m,
            'auth = none',
          ),
        ),
      'key',
      /has another key than that of h1/,
      /give it the key of h1/,
    ],
    [
      'another cluster name',
      () => appendFileSync(clinic.file('h2', 'dshd.conf'), 'cluster-name = blue\n'),
      'key',
      /has another cluster name than that of h1/,
      /give it the cluster name of h1/,
    ],
    [
      'another port',
      () => appendFileSync(clinic.file('h2', 'dshd.conf'), 'udp-port = 8191\n'),
      'key',
      /has another UDP port than that of h1/,
      /give it the UDP port of h1/,
    ],
  ];
  test.each(settings)('finds %s', async (_, plant, check, what, fix) => {
    // Daemons that have just started remember nothing of h2, so nobody waits until its record is old.
    await clinic.restart(plant);
    await clinic.waitFor('h1', 'h3', ['ok', 'low-memory']);
    await clinic.waitFor('h3', 'h1', ['ok', 'low-memory']);
    await clinic.waitFor('h1', 'h2', ['silent', 'unknown']);
    await expectFinding(check, 'h2', what, fix);
  });

  test('says what it was asked wrongly', async () => {
    expect(await clinic.callDoctor(['h9'])).toMatchObject({
      status: 2,
      stderr: 'dshctl: no node is called h9; dshctl status lists all nodes\n',
    });
    expect(await clinic.callDoctor(['--directory', '/proc'])).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(
        /^dshctl: cannot write in \/proc \(.*\): name a directory of yours with --directory/,
      ),
    });
  });
});

function withoutLine(file: string, name: string): string {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter((line) => !line.startsWith(`${name} `)).join('\n');
}
