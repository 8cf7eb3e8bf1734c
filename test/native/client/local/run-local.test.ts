/** Tests how the client runs a command on the local node. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { type ClientResult, waitForExit, prepareClient } from '../client.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const isAlive = (pid: string): boolean => existsSync(`/proc/${pid}`);

describe('a local command', () => {
  test('uses dsh’s streams and exit status, and holds the connection to the agent open until it exits', async () => {
    const child = dsh.start(['-v', 'sh', '-c', 'cat; echo err >&2; exit 3']);
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    let isClosed = false;
    void client.closed.then(() => {
      isClosed = true;
    });
    child.stdin!.write('in');
    await once(child.stdout!, 'readable');
    expect(isClosed).toBe(false);
    child.stdin!.end();
    expect(await waitForExit(child)).toEqual({
      status: 3,
      signal: null,
      stdout: 'in',
      stderr: 'dsh: h1\nerr\n',
    });
    await client.closed;
  });

  test('holds its resource lock until it exits', async () => {
    const lock = { type: 'lock', lock: `test-${process.pid}/7/2,2/0,1` } as const;
    // In a new session, dsh leads its process group, as under an interactive shell.
    const first = dsh.shell(`exec "$DSH" --cpus 2 sh -c 'echo; cat'`, { detached: true });
    const holder = await agent.accept();
    holder.send(lock);
    expect(await holder.expect('lock-result')).toMatchObject({ isAcquired: 1 });
    holder.send({ type: 'run-local', node: 'h1' });
    await once(first.stdout!, 'readable');
    const second = dsh.start(['true']);
    const rival = await agent.accept();
    rival.send(lock);
    expect(await rival.expect('lock-result')).toMatchObject({ isAcquired: 0 });
    first.stdin!.end();
    await waitForExit(first);
    rival.send(lock);
    expect(await rival.expect('lock-result')).toMatchObject({ isAcquired: 1 });
    rival.send({ type: 'run-local', node: 'h1' });
    expect(await waitForExit(second)).toMatchObject({ status: 0 });
  });

  test('outlives the agent', async () => {
    const child = dsh.start(['sh', '-c', 'echo ready; cat; exit 4']);
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    await once(child.stdout!, 'readable');
    client.destroy();
    child.stdin!.end('in');
    expect(await waitForExit(child)).toMatchObject({ status: 4, stdout: 'ready\nin', stderr: '' });
  });

  test('gets the signals sent to dsh, and dsh dies by the same signal', async () => {
    const child = dsh.start(['sh', '-c', 'echo ready; exec sleep 9']);
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    await once(child.stdout!, 'readable');
    child.kill('SIGTERM');
    expect(await waitForExit(child)).toMatchObject({ status: null, signal: 'SIGTERM' });
  });

  test('gets a signal that overtakes the STARTED frame of its runner', {
    tags: ['strace'],
  }, async () => {
    // With each poll delayed, dsh finds the signal and the frame at once.
    const strace = `strace -D -o /dev/null -e 'inject=/^p?poll$:delay_enter=300000'`;
    const script = `trap "exit 7" TERM; kill $0; while sleep 0.1 & wait; do :; done`;
    const child = dsh.shell(`exec ${strace} "$DSH" --timeout 60 sh -c '${script}' $$`, {
      env: { ASAN_OPTIONS: 'detect_leaks=0' },
    });
    (await agent.accept()).send({ type: 'run-local', node: 'h1' });
    expect(await waitForExit(child)).toMatchObject({ status: 7 });
  });

  test.each([
    ['no-such-command', 127, 'dsh: no-such-command: command not found\n'],
    ['/etc/passwd', 126, 'dsh: /etc/passwd: Permission denied\n'],
  ])('%s fails to start with status %d', async (program, status, stderr) => {
    const child = dsh.start([program]);
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    expect(await waitForExit(child)).toMatchObject({ status, stderr });
  });

  test('is reported as not found even if PATH ends with a file', async () => {
    const child = dsh.start(['no-such-command'], { env: { PATH: '/usr/bin:/etc/passwd' } });
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    const stderr = 'dsh: no-such-command: command not found\n';
    expect(await waitForExit(child)).toMatchObject({ status: 127, stderr });
  });

  test('gets any bytes in its arguments and environment unchanged', async () => {
    const all = Array.from({ length: 255 }, (_, index) => `\\${(index + 1).toString(8)}`).join('');
    const show = 'printf %s "$1"; printf %s "$STRANGE"; printf %s "$2"';
    const child = dsh.shell(
      `word=$(printf '${all}x'); STRANGE=$(printf '\\377\\n='); export STRANGE
       $DSH sh -c '${show}' sh "$word" "it's"`,
    );
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    const argument = Buffer.from(Array.from({ length: 255 }, (_, index) => index + 1));
    expect(await waitForExit(child)).toMatchObject({
      status: 0,
      stderr: '',
      stdout: `${argument.toString('latin1')}x\xff\n=it's`,
    });
  });
});

describe('--timeout for a local command', () => {
  async function run(script: string): Promise<ClientResult> {
    const child = dsh.shell(script);
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    return waitForExit(child);
  }

  test('terminates all of the command’s processes, with time to clean up', async () => {
    const cleaner = `perl -e '$SIG{TERM} = sub { print "cleaned\\n"; exit }; sleep 20'`;
    const { status, stdout } = await run(`exec $DSH --timeout 2 sh -c "$(cat <<'END'
      (setsid sleep 771 >/dev/null 2>&1 & echo $!)
      ${cleaner} & wait
END
    )"`);
    const [pid, ...rest] = stdout.split('\n');
    expect({ status, rest }).toEqual({ status: 124, rest: ['cleaned', ''] });
    expect(isAlive(pid!)).toBe(false);
  });

  test('does not kill processes that the caller started', async () => {
    const { status, stdout } = await run(`
      sleep 771 >/dev/null 2>&1 & echo $!
      DSH_GRACE=0.5 exec $DSH --timeout 0.5 sh -c 'trap "" TERM; sleep 20'`);
    expect(status).toBe(124);
    expect(isAlive(stdout.trim())).toBe(true);
    process.kill(Number(stdout));
  });

  test('reaps orphans while the command runs', async () => {
    const script = 'pid=$(sleep .1 >&- & echo $!); while [ -e /proc/$pid ]; do sleep .02; done';
    expect(await run(`$DSH --timeout 20 sh -c '${script}'`)).toMatchObject({ status: 0 });
  });
});
