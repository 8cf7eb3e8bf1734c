/** Tests the contents of the request that the client sends to the agent. */
import { mkdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForExit, prepareClient } from '../client.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const latin1 = (list: readonly Uint8Array[]): string[] =>
  list.map((bytes) => Buffer.from(bytes).toString('latin1'));

test('sends the arguments byte for byte', async () => {
  const { command } = await agent.capture(
    dsh.shell(`$DSH -n printf "$(printf '\\377 \\001')" '' "a b" --help ''`),
  );
  expect(latin1(command.arguments)).toEqual(['printf', '\xff \x01', '', 'a b', '--help', '']);
});

test('sends the script of --sh byte for byte', async () => {
  const { command } = await agent.capture(dsh.shell(`$DSH --sh "$(printf 'echo \\377')" x`));
  expect(latin1(command.arguments)).toEqual(['/bin/sh', '-c', 'echo \xff', 'sh', 'x']);
});

test('sends the environment byte for byte, without host-specific variables', async () => {
  const { command, request } = await agent.capture(
    dsh.shell(`STRANGE=$(printf '\\377=\\n'); export STRANGE; $DSH env`, {
      env: { SSH_AUTH_SOCK: '/keys', PATHS: '1', DSH_EXEC: '/x' },
    }),
  );
  const variables = latin1(command.environment);
  expect(variables).toContain('STRANGE=\xff=');
  expect(variables.filter((entry) => /^(SSH_AUTH_SOCK|DSH_SOCKET)=/.test(entry))).toEqual([]);
  // Separately, the agent gets the environment variables that ssh needs to log in, and DSH_SOCKET.
  expect(request.remoteShellEnvironment.toSorted()).toEqual([
    'DSH_EXEC=/x',
    `DSH_SOCKET=${dsh.environment['DSH_SOCKET']}`,
    `PATH=${process.env['PATH']}`,
    'SSH_AUTH_SOCK=/keys',
    `XDG_RUNTIME_DIR=${dsh.environment['XDG_RUNTIME_DIR']}`,
  ]);
});

test('sends the umask', async () => {
  expect((await agent.capture(dsh.shell('umask 027; $DSH ls'))).command.umask).toBe(0o027);
});

test('sends the logical directory from $PWD if it is valid', async () => {
  const real = join(dsh.directory, 'real');
  const link = join(dsh.directory, 'link');
  mkdirSync(real);
  symlinkSync(real, link);
  const directory = async (script: string): Promise<string> =>
    Buffer.from((await agent.capture(dsh.shell(script))).command.directory).toString();
  expect(await directory(`cd '${link}' && $DSH ls`)).toBe(link);
  // dsh ignores a PWD that is out of date or contains dots.
  expect(await directory(`cd '${link}' && PWD=/tmp $DSH ls`)).toBe(realpathSync(real));
  expect(await directory(`cd '${link}' && PWD='${link}/../link' $DSH ls`)).toBe(realpathSync(real));
});

test('a directory that was removed is an error', async () => {
  const child = dsh.shell('mkdir gone; cd gone; rmdir ../gone; $DSH ls');
  expect(await waitForExit(child)).toMatchObject({
    status: 125,
    stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
  });
});

test('sends the client’s pid and DSH_SHOW', async () => {
  const child = dsh.start(['ls'], { env: { DSH_SHOW: 'program' } });
  const { request, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  await waitForExit(child);
  expect(request.clientPid).toBe(child.pid);
  expect(request.remoteShellEnvironment).toContain('DSH_SHOW=program');
});

test('sends the constraints and the caller’s session ID', async () => {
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
  await waitForExit(child);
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
  // The ID is 0 if the session leader is outside this PID namespace, as in some containers.
  const stat = readFileSync('/proc/self/stat', 'latin1');
  expect(request.session).toBe(Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[3]));
});
