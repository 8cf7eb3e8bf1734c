import { mkdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ending, prepareClient } from '../client.ts';
import { type Client, startTestAgent, type TestAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
let agent: TestAgent;

beforeEach(async () => {
  agent = await startTestAgent(dsh.environment['DSH_AGENT']!);
});
afterEach(() => agent.close());

/** The request of a script's only call of dsh. */
async function asked(script: string, env: NodeJS.ProcessEnv = {}): Promise<Client> {
  const child = dsh.shell(script, { env });
  const client = await agent.accept();
  client.send({ type: 'exited', status: 0 });
  expect(await ending(child)).toMatchObject({ status: 0, stderr: '' });
  return client;
}

const latin1 = (list: readonly Uint8Array[]): string[] =>
  list.map((bytes) => Buffer.from(bytes).toString('latin1'));

test('the words arrive byte for byte', async () => {
  const { command } = await asked(`$DSH -n printf "$(printf '\\377 \\001')" '' "a b" --help ''`);
  expect(latin1(command.arguments)).toEqual(['printf', '\xff \x01', '', 'a b', '--help', '']);
});

test('--sh text arrives byte for byte', async () => {
  const { command } = await asked(`$DSH --sh "$(printf 'echo \\377')" x`);
  expect(latin1(command.arguments)).toEqual(['/bin/sh', '-c', 'echo \xff', 'sh', 'x']);
});

test('the environment arrives byte for byte, without what belongs to this host', async () => {
  const { command, request } = await asked(
    `STRANGE=$(printf '\\377=\\n'); export STRANGE; $DSH env`,
    { SSH_AUTH_SOCK: '/keys', MAKEFLAGS: 'k -j4 --jobserver-auth=3,4', PATHS: '1', DSH_EXEC: '/x' },
  );
  const variables = latin1(command.variables);
  expect(variables).toContain('STRANGE=\xff=');
  expect(variables).toContain('MAKEFLAGS=k -j4');
  expect(variables.filter((entry) => /^(SSH_AUTH_SOCK|DSH_SOCKET)=/.test(entry))).toEqual([]);
  // What a remote shell needs to log in, and where the daemon is.
  expect(request.shellVariables.toSorted()).toEqual([
    'DSH_EXEC=/x',
    `DSH_SOCKET=${dsh.environment['DSH_SOCKET']}`,
    `PATH=${process.env['PATH']}`,
    'SSH_AUTH_SOCK=/keys',
    `XDG_RUNTIME_DIR=${dsh.environment['XDG_RUNTIME_DIR']}`,
  ]);
});

test('the umask arrives', async () => {
  expect((await asked('umask 027; $DSH ls')).command.umask).toBe(0o027);
});

test('the directory is the path by which the user came', async () => {
  const real = join(dsh.directory, 'real');
  const link = join(dsh.directory, 'link');
  mkdirSync(real);
  symlinkSync(real, link);
  const directory = async (script: string): Promise<string> =>
    Buffer.from((await asked(script)).command.directory).toString();
  expect(await directory(`cd '${link}' && $DSH ls`)).toBe(link);
  // dsh ignores a PWD that is out of date or contains dots.
  expect(await directory(`cd '${link}' && PWD=/tmp $DSH ls`)).toBe(realpathSync(real));
  expect(await directory(`cd '${link}' && PWD='${link}/../link' $DSH ls`)).toBe(realpathSync(real));
});

test('a directory that was removed is an error', async () => {
  const child = dsh.shell('mkdir gone; cd gone; rmdir ../gone; $DSH ls');
  expect(await ending(child)).toMatchObject({
    status: 125,
    stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
  });
});

test('who calls arrives, and how much of the command may be shown', async () => {
  const child = dsh.start(['ls'], { env: { DSH_SHOW: 'program' } });
  const { request, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  await ending(child);
  expect(request.callerPid).toBe(child.pid);
  expect(request.shellVariables).toContain('DSH_SHOW=program');
});

test('the wishes arrive, and the session of the caller', async () => {
  const child = dsh.start([
    '-vv',
    '-H',
    'a,b',
    '-x',
    'c',
    '--cpus',
    '2',
    '--mem',
    '1M',
    '--retry',
    '1',
    '--fallback=fail',
    '-e',
    'ssh -p "22"',
    'ls',
  ]);
  const { request, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  await ending(child);
  expect(request).toMatchObject({
    only: ['a', 'b'],
    exclude: ['c'],
    cpus: 2,
    memoryBytes: 2 ** 20,
    verbosity: 2,
    requireCluster: true,
    remoteShell: 'ssh -p "22"',
    retries: 1,
  });
  // 0 where the session's leader is outside of this pid namespace, as in some containers.
  const stat = readFileSync('/proc/self/stat', 'latin1');
  expect(request.session).toBe(Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[3]));
});
