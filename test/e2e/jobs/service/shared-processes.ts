/** Checks that dsh's shared processes outlast the commands that need them. */
import { expect, test } from 'vitest';
import { createTrainer } from '../../../fixtures/trainer.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';

const waitForStop = `--sh ': >started; until [ -e stop ]; do sleep 0.2; done; echo done >result; exit 7'`;
const server = `perl -MIO::Socket -e '$s = IO::Socket::INET->new(LocalPort => 3000, Listen => 5, ReuseAddr => 1);
  print { $s->accept } "hello\\n" while 1'`;
const portFunctions = `ask() { cat </dev/tcp/127.0.0.1/3000; } 2>/dev/null
  owners() {
    inode=$(awk '$2 ~ /:0BB8$/ && $4 == "0A" { print $10 }' /proc/net/tcp)
    find /proc/[0-9]*/fd -lname "socket:?$inode?" 2>/dev/null | cut -d/ -f3
  }`;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test.for(['h1', 'h2'])('after SIGTERM, those on %s exit with the last command', async (host) => {
    const command = lab.run(`dsh -H h2 ${waitForStop}`);
    await lab.waitForFile('started');
    const script = `pids=$(grep -lE '^dsh(-|exec)' /proc/[0-9]*/comm | cut -d/ -f3); kill $pids; echo $pids`;
    const pids = await lab.check(script, { host });
    if (host === 'h1') await lab.check(`wait_for eval '! ls /tmp/dsh-1000/agent*.sock'`);
    expect(await lab.check('dsh -H h2 uname -n; touch stop')).toBe('h2');
    expect(await command).toMatchObject({ status: 7, stderr: '' });
    expect(lab.readFile('result')).toBe('done\n');
    await lab.check(`for pid in ${pids}; do wait_for test ! -e /proc/$pid/exe; done`, { host });
  });

  test('a command saves its state when its login session stops, and is retried', async () => {
    const command = lab.run(`${createTrainer}; dsh -H h2 --retry 1 ./train c`);
    const wrapped = lab.run('wait_for test -s c; dsh -H h2 ./wrapper d');
    await lab.waitForFile('d', 'old');
    await lab.run('kill -- -1', { host: 'h2' });
    expect(await wrapped).toMatchObject({ status: 123 });
    expect(lab.readFile('d')).toBe('new');
    expect((await command).stderr).toMatch(/h2: the node is stopping, so .*; retrying the command/);
  });

  test.for(['TERM', 'KILL'])(
    'SIG%s to the owner of a port stops only its command',
    async (name) => {
      const { stdout, stderr } = await lab.run(`${portFunctions}
      job=$(detach -H h3 ${waitForStop}); wait_for test -e started
      dsh -H h2 ${server} & wait_for ask; ask
      wait_for eval '[ "$(owners)" = $! ]' && kill -${name} $(owners); wait $!; kill -l $?
      wait_for eval '! ask' >/dev/null; touch stop; dshctl wait $job >&2; echo $?`);
      expect(stdout, stderr).toBe(`hello\nhello\n${name}\n7\n`);
    },
  );

  test.for([
    ['the local login session stops', 'kill -- -1'],
    ['its node leaves the cluster', 'dshctl down --force h2'],
  ])('a remote job saves its state when %s', async ([, stop]) => {
    await lab.check(`${createTrainer}; detach -H h2 ./wrapper c; wait_for has c old; ${stop}`);
    expect(await lab.waitForFile('c', 'new')).toBe('new');
  });

  test('a daemon keeps its port after its client has exited', async () => {
    const script = `${portFunctions}
      dsh -H h2 --sh 'setsid "$@" & until [ -e stop ]; do sleep 0.2; done' ${server} &
      wait_for ask; touch stop; wait $!; ask`;
    expect(await lab.check(script)).toBe('hello\nhello');
  });
}
