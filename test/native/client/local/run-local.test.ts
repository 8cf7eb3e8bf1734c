import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ClientEnd, ending, prepareClient } from '../client.ts';
import { startTestAgent, type TestAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
let agent: TestAgent;

beforeEach(async () => {
  agent = await startTestAgent(dsh.environment['DSH_AGENT']!);
});
afterEach(() => agent.close());

const isAlive = (pid: string): boolean => existsSync(`/proc/${pid}`);

describe('a command that runs here', () => {
  test('has our input, output, words and status, and its lease lasts as long', async () => {
    const child = dsh.start(['-v', 'sh', '-c', 'cat; echo err >&2; exit 3']);
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    let isClosed = false;
    void client.closed.then(() => {
      isClosed = true;
    });
    child.stdin!.write('in');
    await once(child.stdout!, 'readable');
    expect(isClosed).toBe(false);
    child.stdin!.end();
    expect(await ending(child)).toEqual({
      status: 3,
      signal: null,
      stdout: 'in',
      stderr: 'dsh: h1\nerr\n',
    });
    await client.closed;
  });

  test('outlives the agent', async () => {
    const child = dsh.start(['sh', '-c', 'echo ready; cat; exit 4']);
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    await once(child.stdout!, 'readable');
    client.destroy();
    child.stdin!.end('in');
    expect(await ending(child)).toMatchObject({ status: 4, stdout: 'ready\nin', stderr: '' });
  });

  test('gets the signals that dsh gets, and its death is ours', async () => {
    const child = dsh.start(['sh', '-c', 'echo ready; exec sleep 9']);
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    await once(child.stdout!, 'readable');
    child.kill('SIGTERM');
    expect(await ending(child)).toMatchObject({ status: null, signal: 'SIGTERM' });
  });

  test.each([
    ['no-such-command', 127, 'dsh: no-such-command: command not found\n'],
    ['/etc/passwd', 126, 'dsh: /etc/passwd: Permission denied\n'],
  ])('%s cannot start: %d', async (word, status, stderr) => {
    const child = dsh.start([word]);
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    expect(await ending(child)).toMatchObject({ status, stderr });
  });

  test('is not found although PATH ends with a file', async () => {
    const child = dsh.start(['no-such-command'], { env: { PATH: '/usr/bin:/etc/passwd' } });
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    const stderr = 'dsh: no-such-command: command not found\n';
    expect(await ending(child)).toMatchObject({ status: 127, stderr });
  });

  test('has its words and variables byte for byte, whatever the bytes', async () => {
    const all = Array.from({ length: 255 }, (_, index) => `\\${(index + 1).toString(8)}`).join('');
    const show = 'printf %s "$1"; printf %s "$STRANGE"; printf %s "$2"';
    const child = dsh.shell(
      `word=$(printf '${all}x'); STRANGE=$(printf '\\377\\n='); export STRANGE
       $DSH sh -c '${show}' sh "$word" "it's"`,
    );
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    const word = Buffer.from(Array.from({ length: 255 }, (_, index) => index + 1));
    expect(await ending(child)).toMatchObject({
      status: 0,
      stderr: '',
      stdout: `${word.toString('latin1')}x\xff\n=it's`,
    });
  });
});

describe('the time limit of a command that runs here', () => {
  async function run(script: string): Promise<ClientEnd> {
    const child = dsh.shell(script);
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    return ending(child);
  }

  test('ends all that the command has started, with time to clean up', async () => {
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

  test('leaves alone what the caller has started', async () => {
    const { status, stdout } = await run(`
      sleep 771 >/dev/null 2>&1 & echo $!
      exec $DSH --timeout 0.5 sh -c 'trap "" TERM; sleep 20'`);
    expect(status).toBe(124);
    expect(isAlive(stdout.trim())).toBe(true);
    process.kill(Number(stdout));
  });

  test('keeps no zombies while the command runs', async () => {
    const script = 'pid=$(sleep .1 >&- & echo $!); while [ -e /proc/$pid ]; do sleep .02; done';
    expect(await run(`$DSH --timeout 20 sh -c '${script}'`)).toMatchObject({ status: 0 });
  });
});
