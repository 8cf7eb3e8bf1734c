/** Tests `dsh-classic` end to end: node choice, the lock file, errors, and Debian's rsh. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import type { CommandResult } from '../../tools/lab/run-command.ts';
import { findByArguments } from '../../tools/lab/process-table.ts';
import { waitUntil } from '../../tools/lab/wait.ts';
import { startLab, transport } from '../fixtures/ssh-lab.ts';
import { createTemporaryDirectory } from '../fixtures/temporary-directory.ts';

const root = createTemporaryDirectory();
const directory = join(root, "it's here");
let lab: Lab;

beforeAll(async () => {
  mkdirSync(directory);
  lab = await startLab({ hosts: 2 });
});
afterAll(() => lab.close());
afterEach(() => expect(readdirSync(directory)).toEqual([]));

function sh(text: string, environment: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
  return lab.runFrom('h1', ['sh', '-c', text], { directory, environment });
}

describe(`dsh-classic ${transport}`, () => {
  const args = String.raw`'a  b' "it's" '$HOME' '' '\' 'new
line' '*' 'é'`;

  test.each([
    [`echo in | dsh-classic sh -c 'cat; exit 9'`, { status: 9, stdout: 'in\n', stderr: '' }],
    [
      `dsh-classic printf '<%s>' ${args}`,
      { status: 0, stdout: "<a  b><it's><$HOME><><\\><new\nline><*><é>" },
    ],
    [`umask 27; dsh-classic sh -c 'pwd; umask'`, { stdout: `${directory}\n0027\n` }],
    [`dsh-classic sh -c 'kill -KILL $$'`, { status: 137, stderr: '' }],
    [`dsh-classic no-such-program`, { status: 127 }],
    [`dsh-classic`, { status: 0, stdout: expect.stringMatching(/^h[12]\n$/) }],
    [`dsh-classic -v true`, { status: 0, stderr: expect.stringMatching(/^dsh-classic: h[12]\n$/) }],
    [`dsh-classic -r 'sort -r | cut -d" " -f1 | head -n 1'`, { status: 0, stdout: 'h2\n' }],
    [`dsh-classic -d $H2`, { status: 0, stdout: expect.stringMatching(/^h[12]\n$/) }],
    [`dsh-classic --help`, { status: 0, stdout: expect.stringMatching(/^Usage: dsh-classic /) }],
  ])('%s', async (text, expected) => {
    expect(await sh(text, { H2: lab.host('h2').address })).toMatchObject(expected);
  });

  test.each([
    ['DSH_SOCKET=/none dsh-classic true', /dshd is not running on the local node/],
    ['dsh-classic --colour true', /unknown option '--colour'/],
    ['dsh-classic -r "echo h3" true', /--rank printed 'h3': expected the name of a node/],
    ['dsh-classic -r false true', /--rank 'false' failed/],
    ['dsh-classic -d h1:x true', /--daemon h1:x: expected HOST or HOST:PORT/],
    ['dsh-classic -d 127.0.0.1:1 true', /cannot reach dshd at 127.0.0.1, port 1: ECONNREFUSED/],
    [`dsh-classic -e "ssh '" true`, /-e ssh ': the quote ' is not closed/],
    ['dsh-classic -e /no/such true', /\/no\/such/],
    ['cd /proc; dsh-classic true', /\/proc\/\.dsh-/],
  ])('%s', async (text, message) => {
    const { status, stderr } = await sh(text);
    expect(status).toBe(125);
    expect(stderr).toMatch(/^dsh-classic: [^\n]+\n$/);
    expect(stderr).toMatch(message);
  });

  test('chooses a node with the custom ranking example from the manual', async () => {
    const command = `dsh-classic -r "sort -rnk6 | cut -d' ' -f1 | head -1" echo ran`;
    expect(await sh(command)).toMatchObject({ stdout: 'ran\n' });
  });

  test('does not wait for the lock file after the remote shell has failed', async () => {
    const { status, stderr } = await sh('dsh-classic true', { DSH_EXEC: 'no-dshexec' });
    expect(status).toBe(127);
    expect(stderr).toMatch(/no-dshexec: .*not found/);
  });

  test('reports an unknown outcome if the lock file is not removed', {
    tags: ['slow'],
  }, async () => {
    const { status, stderr } = await sh('dsh-classic -e true true');
    expect(status).toBe(123);
    expect(stderr).toMatch(/^dsh-classic: .*\/\.dsh-\S+ was not removed: .* outcome is unknown/);
  });

  test('terminates the command on a signal', () => expectTerminationOnSignal('dsh-classic'));

  test('dies of a signal even if ssh has first exited with 0, as OpenSSH 8.4 does', async () => {
    writeFileSync(`${root}/old-ssh`, '(while kill -0 $$; do sleep 0.05; done; kill $PPID) &');
    expect((await sh(`dsh-classic -e 'sh ${root}/old-ssh' true; echo $?`)).stdout).toBe('143\n');
  });
});

async function expectTerminationOnSignal(dsh: string): Promise<void> {
  const marker = `marker-${dsh.length}-${process.pid}`;
  const endless = `trap "" TERM; echo up >../up; while :; do sleep 0.1; done`;
  const text = `${dsh} sh -c '${endless}' ${marker} &
    until [ -e ../up ]; do sleep 0.1; done; rm ../up; kill $!; wait $!; echo $?`;
  expect((await sh(text)).stdout).toBe('143\n');
  await waitUntil(
    'the command to exit',
    () => findByArguments((each) => each.includes(marker)).length === 0,
  );
}

describe('with rsh', {
  tags: ['root', 'namespaces', 'rsh-redone-server', 'rsh-redone-client'],
}, () => {
  let server: ChildProcess;

  beforeAll(async () => {
    // Allows every login, but only in the mount namespace of the test's own server.
    const pam = ['auth', 'account', 'session'].map((kind) => `${kind} required pam_permit.so\n`);
    writeFileSync(`${root}/pam`, pam.join(''));
    // Keeps the login from running the startup files of the real account, which may hang or print.
    writeFileSync(`${root}/passwd`, `root:x:0:0::${root}:/bin/sh\n`);
    const start = 'mount --bind pam /etc/pam.d/rsh && mount --bind passwd /etc/passwd && exec "$@"';
    const node = [process.execPath, '--input-type=module', '-e', inetd, lab.host('h2').address];
    server = spawn('unshare', ['--mount', 'sh', '-c', start, 'sh', ...node], {
      cwd: root,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(server.stdout!, 'data');
  });
  afterAll(() => server.kill());

  /** Wraps rsh to substitute the node's address, because rsh cannot resolve the lab's hostnames. */
  const rsh = (): string => {
    writeFileSync(`${root}/rsh`, `#!/bin/sh\nshift\nexec rsh ${lab.host('h2').address} "$@"\n`, {
      mode: 0o755,
    });
    return `dsh-classic -e ${root}/rsh`;
  };

  test('preserves the arguments, streams and exit status of a command', async () => {
    const text = `echo in | ${rsh()} sh -c 'cat; pwd; echo "$1"; exit 9' sh "it's  so"`;
    const expected = { status: 9, stdout: `in\n${directory}\nit's  so\n`, stderr: '' };
    expect(await sh(text)).toMatchObject(expected);
  });

  test('terminates the command on a signal', () => expectTerminationOnSignal(rsh()));

  test('returns the exit status of rsh if the node is unreachable', async () => {
    expect((await sh('dsh-classic -e "rsh 127.0.0.1" true')).status).toBe(1);
  });
});

/** A minimal inetd: starts an in.rshd on each connection to the rsh port. */
const inetd = `
  import { createServer } from 'node:net';
  import { spawn } from 'node:child_process';
  createServer({ pauseOnConnect: true }, (socket) => {
    const server = spawn('/usr/sbin/in.rshd', [], { stdio: [socket, socket, socket] });
    server.on('exit', () => socket.destroy());
  }).listen(514, process.argv[1], () => console.log('ready'));
`;
