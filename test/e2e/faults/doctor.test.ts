/**
 * Injects ssh and daemon faults, and checks that `dshctl doctor` reports each with its fix and
 * nothing else.
 */
import { appendFileSync, chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type DoctorFixture,
  expectedFinding,
  startDoctorFixture,
} from '../../fixtures/doctor-fixture.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

describe('dshctl doctor', { tags: ['root', 'openssh-server', 'gcc'] }, () => {
  let fixture: DoctorFixture;
  beforeAll(async () => {
    fixture = await startDoctorFixture(directory);
  });
  afterAll(async () => fixture.lab.close());

  /** Expects exactly one finding. */
  async function expectFinding(...args: Parameters<typeof expectedFinding>): Promise<void> {
    expect(await fixture.findings()).toEqual([expectedFinding(...args)]);
  }

  test('reports no problems in a healthy cluster and leaves no files behind', async () => {
    expect(await fixture.runDoctor()).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(
        /^round-trip time .* warm\n3 nodes, \d+ checks: no problems\n$/,
      ),
      stderr: '',
    });
    expect(readdirSync(`${directory}/shared`)).toEqual([]);
  });

  test('diagnoses ssh failures: host keys, authentication, name resolution and a stopped sshd', async () => {
    const { lab } = fixture;
    const known = readFileSync(`${lab.directory}/known_hosts`, 'utf8');
    const change = (text: string): void => writeFileSync(`${lab.directory}/known_hosts`, text);
    const [first, second, third] = known.split('\n');

    change(`${first}\n${third}\n`);
    await expectFinding('host-key', 'h2', /host key of h2 is not known/, /ssh -F \S+ h2 once/);
    change(
      `${first}\n${second!.split(' ')[0]} ${third!.split(' ').slice(1).join(' ')}\n${third}\n`,
    );
    await expectFinding('host-key', 'h2', /has changed since/, /ssh-keygen -R h2/);
    change(known);

    const key = readFileSync(`${lab.directory}/key.pub`, 'utf8');
    writeFileSync(`${lab.directory}/key.pub`, '');
    expect((await fixture.findings()).map(({ check, node }) => `${node} ${check}`)).toEqual([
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

  test("accepts cluster files that list only a node's neighbors", async () => {
    for (const [host, other] of [
      ['h2', 'h3'],
      ['h3', 'h2'],
    ] as const) {
      const file = fixture.file(host, 'cluster');
      writeFileSync(file, withoutLine(file, other));
      await fixture.stopDaemon(host);
      await fixture.startDaemon(host);
    }
    for (const host of ['h2', 'h3']) {
      await fixture.waitForState('h1', host, ['ok', 'low-memory']);
      await fixture.waitForState(host, 'h1', ['ok', 'low-memory']);
    }
    expect(await fixture.findings()).toEqual([]);
    await fixture.restore();
  });

  test('reports a daemon that is not running or hangs', async () => {
    await fixture.stopDaemon('h2');
    await expectFinding('daemon', 'h2', /dshd is not running at/, /^run dshctl up -e .* h2, or /);
    await fixture.startDaemon('h2');
    await fixture.stopDaemon('h2', 'SIGSTOP');
    await expectFinding('daemon', 'h2', /is not responding/, /restart/);
    await fixture.stopDaemon('h2', 'SIGCONT');
    await fixture.waitForState('h1', 'h2', ['ok', 'low-memory']);
  });

  const settings: readonly [string, () => void, string, RegExp, RegExp][] = [
    [
      'a cluster file that omits the local node',
      () =>
        writeFileSync(
          fixture.file('h2', 'cluster'),
          withoutLine(fixture.file('h2', 'cluster'), 'h1'),
        ),
      'cluster-file',
      /its own cluster file omits h1$/,
      /^add h1 to the cluster file of h2/,
    ],
    [
      'a different key',
      () => {
        chmodSync(fixture.file('h2', 'key'), 0o600);
        writeFileSync(fixture.file('h2', 'key'), `7 ${'ab'.repeat(32)}\n`);
      },
      'key',
      /key differs from that of h1/,
      /give it the key of h1/,
    ],
    [
      'a daemon without a key',
      () =>
        writeFileSync(
          fixture.file('h2', 'options'),
          readFileSync(fixture.file('h2', 'options'), 'utf8').replace(/^--key=.*$/m, '--auth=none'),
        ),
      'key',
      /key differs from that of h1/,
      /give it the key of h1/,
    ],
    [
      'a different cluster name',
      () => appendFileSync(fixture.file('h2', 'options'), '--cluster-name=blue\n'),
      'key',
      /cluster name differs from that of h1/,
      /give it the cluster name of h1/,
    ],
    [
      'a different UDP port',
      () => appendFileSync(fixture.file('h2', 'options'), '--udp-port=8191\n'),
      'key',
      /UDP port differs from that of h1/,
      /give it the UDP port of h1/,
    ],
  ];
  test.each(settings)('reports %s', async (_, injectFault, check, problem, fix) => {
    // Restarted daemons have no record of h2, so the test need not wait for its record to expire.
    await fixture.restart(injectFault);
    await fixture.waitForState('h1', 'h3', ['ok', 'low-memory']);
    await fixture.waitForState('h3', 'h1', ['ok', 'low-memory']);
    await fixture.waitForState('h1', 'h2', ['down', 'unknown']);
    await expectFinding(check, 'h2', problem, fix);
  });

  test('rejects an unknown node and an unwritable directory', async () => {
    expect(await fixture.runDoctor(['h9'])).toMatchObject({
      status: 2,
      stderr: 'dshctl: unknown node h9; run dshctl status to list the nodes\n',
    });
    expect(await fixture.runDoctor(['--directory', '/proc'])).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(
        /^dshctl: cannot write to \/proc \(.*\): choose a writable directory with --directory/,
      ),
    });
  });
});

function withoutLine(file: string, name: string): string {
  const lines = readFileSync(file, 'utf8').split('\n');
  return lines.filter((line) => !line.startsWith(`${name} `)).join('\n');
}
