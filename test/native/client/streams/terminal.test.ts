/**
 * Tests the client on a pseudo-terminal from script(1), with the test acting as agent and remote
 * node.
 */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { type ClientConnection, useFakeAgent } from '../fake-agent.ts';
import { shellQuote } from '../../../../tools/lab/configuration.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const STDIN = 0b001;
const STDOUT = 0b010;
const STDERR = 0b100;

/**
 * Runs a shell command on a terminal. Text written to the child's stdin is typed on that terminal.
 */
function atTerminal(script: string): ChildProcess {
  return dsh.shell(`exec script -qec ${shellQuote(script)} /dev/null`);
}

async function acceptAndStart(): Promise<ClientConnection> {
  const client = await agent.accept();
  client.send({ type: 'placed', node: 'h2' });
  client.send({ type: 'started', pid: 7 });
  return client;
}

/** Waits until the terminal shows `text`, which the command prints when it is ready to read. */
async function waitForOutput(child: ChildProcess, text: string): Promise<void> {
  let seen = '';
  for await (const chunk of child.stdout!.iterator({ destroyOnReturn: false })) {
    seen += String(chunk);
    if (seen.includes(text)) return;
  }
  throw new Error(`expected the terminal to show ${text}, but got: ${seen}`);
}

describe('the descriptors that are reported as a terminal', () => {
  test.each([
    ['$DSH ls', STDIN | STDOUT | STDERR, 0],
    ['$DSH ls | cat', STDIN | STDERR, 0],
    ['echo | $DSH ls', STDOUT | STDERR, 0],
    ['$DSH ls <&- 2>/dev/null', STDOUT, STDIN | STDERR],
    ['$DSH -n ls', STDOUT | STDERR, STDIN],
    ['$DSH -T ls', 0, 0],
    ['$DSH -t ls </dev/null >/dev/null', STDIN | STDOUT | STDERR, 0],
    ['$DSH ls >/dev/tty', STDIN | STDOUT | STDERR, 0],
  ])('%s', async (script, terminals, devNull) => {
    const child = atTerminal(script);
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    const { command } = client;
    expect({ terminals: command.terminals, devNull: command.devNull | command.closed }).toEqual({
      terminals,
      devNull,
    });
    expect(command.modes !== undefined).toBe(terminals !== 0);
  });

  test('-t requests a terminal even without a local one', async () => {
    const child = dsh.start(['-t', 'ls']);
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    expect(client.command).toMatchObject({ terminals: 7, modes: undefined, window: undefined });
  });
});

describe('the local terminal', () => {
  test('has its modes and size sent with the command', async () => {
    const child = atTerminal('stty rows 12 columns 34 intr ^A; $DSH ls');
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    expect(client.command.window).toMatchObject({ rows: 12, columns: 34 });
    // VINTR is the first element of c_cc.
    expect(client.command.modes![17]).toBe(1);
  });

  test('keeps its modes, and a line is forwarded only when a process waits for it', async () => {
    const child = atTerminal('stty -g >modes; $DSH cat; stty -g | cmp modes && echo same');
    const client = await acceptAndStart();
    client.send({ type: 'data', stream: 1, bytes: bytes('up\r\n') });
    await waitForOutput(child, 'up\r\n');
    child.stdin!.write('one\ntwo\n');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect(await client.expect('data')).toEqual({ type: 'data', stream: 3, bytes: bytes('one\n') });
    client.send({ type: 'exited', status: 0 });
    expect((await waitForExit(child)).stdout).toMatch(/same\r\n$/);
    expect(client.frames.filter(({ type }) => type === 'data')).toHaveLength(1);
  });

  test('leaves input that no remote process waited for to the local shell', async () => {
    const child = atTerminal('$DSH cat; read -r line; echo "<$line>"');
    const client = await acceptAndStart();
    child.stdin!.write('typed\n');
    await client.expect('keys');
    client.send({ type: 'exited', status: 0 });
    expect((await waitForExit(child)).stdout).toContain('<typed>\r\n');
  });

  test('breaks the stream on hangup if the command reads from it', async () => {
    // The shell ignores SIGHUP, so dsh does not get one.
    const child = atTerminal('trap "" HUP; $DSH cat; :');
    const client = await acceptAndStart();
    client.send({ type: 'data', stream: 1, bytes: bytes('up') });
    await waitForOutput(child, 'up');
    child.kill('SIGKILL');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect(await client.expect('broken')).toEqual({ type: 'broken', stream: 0 });
  });

  test('gets the modes that the command sets, and each keystroke is forwarded', async () => {
    const child = atTerminal('$DSH vi; stty -a | grep -o " -icanon"');
    const client = await acceptAndStart();
    const modes = Buffer.from(client.command.modes!);
    const [ICANON, ECHO, ISIG] = [0o2, 0o10, 0o1];
    modes.writeUInt32BE(modes.readUInt32BE(12) & ~(ICANON | ECHO | ISIG), 12);
    client.send({ type: 'modes', fields: modes });
    client.send({ type: 'data', stream: 1, bytes: bytes('vi') });
    await waitForOutput(child, 'vi');
    child.stdin!.write('\x03');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('\x03'));
    client.send({ type: 'exited', status: 0 });
    expect((await waitForExit(child)).stdout).toBe(' -icanon\r\n');
  });

  test.each([
    [
      'is lost',
      (client: ClientConnection) => client.send({ type: 'lost', pid: 7, message: 'gone' }),
      123,
    ],
    ['loses its agent', (client: ClientConnection) => client.destroy(), 123],
    ['dies', (client: ClientConnection) => client.send({ type: 'signaled', signal: 15 }), 143],
  ])('is restored when the command %s', async (_, finish, status) => {
    const child = atTerminal(
      'stty -g >modes; $DSH vi; echo "status $?"; stty -g | cmp modes && echo the same',
    );
    const client = await acceptAndStart();
    const modes = Buffer.from(client.command.modes!);
    modes.writeUInt32BE(0, 12);
    client.send({ type: 'modes', fields: modes });
    client.send({ type: 'data', stream: 1, bytes: bytes('vi') });
    await waitForOutput(child, 'vi');
    finish(client);
    const { stdout } = await waitForExit(child);
    expect(stdout).toContain(`status ${status}\r\n`);
    expect(stdout).toContain('the same\r\n');
  });

  test('has its EOF character forwarded', async () => {
    const child = atTerminal('$DSH sort | cat');
    const client = await acceptAndStart();
    child.stdin!.write('\x04');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('\x04'));
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });

  test('is not forwarded with -T: ^C becomes a signal and ^D becomes EOF', async () => {
    const child = atTerminal('$DSH -T cat');
    const client = await acceptAndStart();
    client.send({ type: 'data', stream: 1, bytes: bytes('up\n') });
    await waitForOutput(child, 'up\r\n');
    child.stdin!.write('\x03');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 2, isForGroup: 1 });
    child.stdin!.write('\x04');
    await client.expect('eof');
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });

  test('is emulated with -t on a pipe: the EOF character is sent twice after a partial line', async () => {
    const child = dsh.shell('printf "a\\nb" | $DSH -t cat');
    const client = await acceptAndStart();
    expect((await client.expect('data')).bytes).toEqual(bytes('a\nb'));
    expect((await client.expect('data')).bytes).toEqual(bytes('\x04\x04'));
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
    expect(client.frames.some(({ type }) => type === 'eof')).toBe(false);
  });
});

describe('job control', () => {
  test('forwards SIGTSTP, stops with the command, and forwards SIGCONT', async () => {
    const child = dsh.shell('echo | $DSH cat & echo $!; wait $!');
    const client = await acceptAndStart();
    // Wait for input, because a stop before the client has seen STARTED would not be forwarded.
    await client.expect('data');
    const [pid] = await new Promise<string[]>((resolve) => {
      child.stdout!.once('data', (chunk: Buffer) => resolve(String(chunk).split('\n')));
    });
    process.kill(Number(pid), 'SIGTSTP');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 20, isForGroup: 1 });
    client.send({ type: 'stopped', signal: 19 });
    await waitForState(Number(pid), 'T');
    process.kill(Number(pid), 'SIGCONT');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 18, isForGroup: 1 });
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });
});

describe('during an outage', () => {
  /** Starts an editor in raw mode under a shell with job control, and then disconnects it. */
  async function disconnectEditor(rest: string) {
    const script = `set -m; trap : INT; stty -g >modes; $DSH vi; echo "status $?"; stty -g | cmp modes && echo same; ${rest}`;
    const child = atTerminal(`exec sh -c ${shellQuote(script)}`);
    const client = await acceptAndStart();
    // No flags and no control characters, except for VMIN.
    const modes = Buffer.from(client.command.modes!).fill(0, 0, 8).fill(0, 12).fill(1, 23, 24);
    client.send({ type: 'modes', fields: modes });
    client.send({ type: 'connection', isConnected: 0 });
    client.send({ type: 'notice', message: 'away' });
    await waitForOutput(child, '\r\ndsh: away\r\n');
    return { child, client };
  }

  test('^C is a signal even in raw mode', async () => {
    const { child, client } = await disconnectEditor('');
    child.stdin!.write('\x03');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 2, isForGroup: 1 });
    client.send({ type: 'signaled', signal: 2 });
    expect((await waitForExit(child)).stdout).toContain('status 130\r\nsame\r\n');
  });

  test('^Z stops dsh, and after fg, typed input waits for the connection', async () => {
    const { child, client } = await disconnectEditor('fg');
    child.stdin!.write('\x1a');
    await waitForOutput(child, 'status 148\r\nsame\r\n');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 20, isForGroup: 1 });
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 18, isForGroup: 1 });
    child.stdin!.write('typed');
    await client.expect('keys');
    client.send({ type: 'connection', isConnected: 1 });
    client.send({ type: 'stopped', signal: 20 });
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('typed'));
    child.stdin!.write('\x03');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('\x03'));
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });

  test('input for a command that is then lost does not reach the local shell', async () => {
    const { child, client } = await disconnectEditor('read -r line; echo "<$line>"');
    child.stdin!.write('rm x\n');
    await client.expect('keys');
    client.send({ type: 'lost', pid: 7, message: 'gone' });
    await waitForOutput(child, 'same');
    child.stdin!.write('new\n');
    expect((await waitForExit(child)).stdout).toContain('<new>');
  });

  test('a ^Z that preceded its detection stops dsh', async () => {
    // Use a job control shell, because SIGTSTP does not stop an orphaned process group.
    const child = dsh.shell(`exec bash -c 'set -m; $DSH cat & wait -f $!'`);
    const client = await acceptAndStart();
    const { clientPid } = client.request;
    child.stdin!.write('x');
    await client.expect('data');
    process.kill(clientPid, 'SIGTSTP');
    await client.expect('signal');
    client.send({ type: 'connection', isConnected: 0 });
    await waitForState(clientPid, 'T');
    process.kill(clientPid, 'SIGCONT');
    client.send({ type: 'exited', status: 0 });
    await waitForExit(child);
  });
});

async function waitForState(pid: number, state: string): Promise<void> {
  await waitUntil(`process ${pid} to be ${state}`, () =>
    readFileSync(`/proc/${pid}/stat`, 'latin1').includes(`) ${state} `),
  );
}
