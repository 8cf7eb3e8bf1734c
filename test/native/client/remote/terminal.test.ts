/** At a terminal that script(1) makes, with the test as agent and node. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { ending, prepareClient } from '../client.ts';
import { type Client, startTestAgent, type TestAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
let agent: TestAgent;

beforeEach(async () => {
  agent = await startTestAgent(dsh.environment['DSH_AGENT']!);
});
afterEach(() => agent.close());

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const STDIN = 0b001;
const STDOUT = 0b010;
const STDERR = 0b100;

/** Runs a shell line at a terminal; text written to the child's stdin is typed there. */
function atTerminal(line: string): ChildProcess {
  return dsh.shell(`exec script -qec ${quote(line)} /dev/null`);
}

function quote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

async function started(): Promise<Client> {
  const client = await agent.accept();
  client.send({ type: 'placed', node: 'h2' });
  client.send({ type: 'started', pid: 7 });
  return client;
}

/** Waits until the terminal shows `text`, which the command prints when it is ready to read. */
async function shown(child: ChildProcess, text: string): Promise<void> {
  let seen = '';
  for await (const piece of child.stdout!.iterator({ destroyOnReturn: false })) {
    seen += String(piece);
    if (seen.includes(text)) return;
  }
  throw new Error(`${text} was not shown, but: ${seen}`);
}

describe('which descriptors are a terminal', () => {
  test.each([
    ['$DSH ls', STDIN | STDOUT | STDERR, 0],
    ['$DSH ls | cat', STDIN | STDERR, 0],
    ['echo | $DSH ls', STDOUT | STDERR, 0],
    ['$DSH ls <&- 2>/dev/null', STDOUT, STDIN | STDERR],
    ['$DSH -n ls', STDOUT | STDERR, STDIN],
    ['$DSH -T ls', 0, 0],
    ['$DSH -t ls </dev/null >/dev/null', STDIN | STDOUT | STDERR, 0],
    ['$DSH ls >/dev/tty', STDIN | STDOUT | STDERR, 0],
  ])('%s', async (line, terminals, devNull) => {
    const child = atTerminal(line);
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await ending(child);
    const { command } = client;
    expect({ terminals: command.terminals, devNull: command.devNull | command.closed }).toEqual({
      terminals,
      devNull,
    });
    expect(command.modes !== undefined).toBe(terminals !== 0);
  });

  test('without one here, -t asks for one all the same', async () => {
    const child = dsh.start(['-t', 'ls']);
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await ending(child);
    expect(client.command).toMatchObject({ terminals: 7, modes: undefined, window: undefined });
  });
});

describe('a terminal', () => {
  test('has its modes and its size there', async () => {
    const child = atTerminal('stty rows 12 columns 34 intr ^A; $DSH ls');
    const client = await agent.accept();
    client.send({ type: 'exited', status: 0 });
    await ending(child);
    expect(client.command.window).toMatchObject({ rows: 12, columns: 34 });
    // VINTR is the first of c_cc.
    expect(client.command.modes![17]).toBe(1);
  });

  test('keeps its modes, and sends a line when a process waits for it', async () => {
    const child = atTerminal('stty -g >modes; $DSH cat; stty -g | cmp modes && echo same');
    const client = await started();
    client.send({ type: 'data', stream: 1, bytes: bytes('up\r\n') });
    await shown(child, 'up\r\n');
    child.stdin!.write('one\ntwo\n');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect(await client.expect('data')).toEqual({ type: 'data', stream: 3, bytes: bytes('one\n') });
    client.send({ type: 'exited', status: 0 });
    expect((await ending(child)).stdout).toMatch(/same\r\n$/);
    expect(client.frames.filter(({ type }) => type === 'data')).toHaveLength(1);
  });

  test('leaves to the shell what no process has waited for', async () => {
    const child = atTerminal('$DSH cat; read -r line; echo "<$line>"');
    const client = await started();
    child.stdin!.write('typed\n');
    await client.expect('keys');
    client.send({ type: 'exited', status: 0 });
    expect((await ending(child)).stdout).toContain('<typed>\r\n');
  });

  test('that is closed ends for a command that reads from it', async () => {
    // Its shell is gone, too, so dsh gets no SIGHUP.
    const child = atTerminal('trap "" HUP; $DSH cat; :');
    const client = await started();
    client.send({ type: 'data', stream: 1, bytes: bytes('up') });
    await shown(child, 'up');
    child.kill('SIGKILL');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect(await client.expect('broken')).toEqual({ type: 'broken', stream: 0 });
  });

  test('gets the modes that the command sets, and sends each key', async () => {
    const child = atTerminal('$DSH vi; stty -a | grep -o " -icanon"');
    const client = await started();
    const modes = Buffer.from(client.command.modes!);
    const [ICANON, ECHO, ISIG] = [0o2, 0o10, 0o1];
    modes.writeUInt32BE(modes.readUInt32BE(12) & ~(ICANON | ECHO | ISIG), 12);
    client.send({ type: 'modes', fields: modes });
    client.send({ type: 'data', stream: 1, bytes: bytes('vi') });
    await shown(child, 'vi');
    child.stdin!.write('\x03');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('\x03'));
    client.send({ type: 'exited', status: 0 });
    expect((await ending(child)).stdout).toBe(' -icanon\r\n');
  });

  test.each([
    ['is lost', (client: Client) => client.send({ type: 'lost', pid: 7, message: 'gone' }), 123],
    ['loses its agent', (client: Client) => client.destroy(), 123],
    ['dies', (client: Client) => client.send({ type: 'signalled', signal: 15 }), 143],
  ])('is as before when the command %s', async (_, end, status) => {
    const child = atTerminal(
      'stty -g >modes; $DSH vi; echo "status $?"; stty -g | cmp modes && echo the same',
    );
    const client = await started();
    const modes = Buffer.from(client.command.modes!);
    modes.writeUInt32BE(0, 12);
    client.send({ type: 'modes', fields: modes });
    client.send({ type: 'data', stream: 1, bytes: bytes('vi') });
    await shown(child, 'vi');
    end(client);
    const { stdout } = await ending(child);
    expect(stdout).toContain(`status ${status}\r\n`);
    expect(stdout).toContain('the same\r\n');
  });

  test('ends the input by its key', async () => {
    const child = atTerminal('$DSH sort | cat');
    const client = await started();
    child.stdin!.write('\x04');
    await client.expect('keys');
    client.send({ type: 'keys' });
    expect((await client.expect('data')).bytes).toEqual(bytes('\x04'));
    client.send({ type: 'exited', status: 0 });
    await ending(child);
  });

  test('that is not wanted is none: ^C is a signal, and ^D an end', async () => {
    const child = atTerminal('$DSH -T cat');
    const client = await started();
    client.send({ type: 'data', stream: 1, bytes: bytes('up\n') });
    await shown(child, 'up\r\n');
    child.stdin!.write('\x03');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 2 });
    child.stdin!.write('\x04');
    await client.expect('eof');
    client.send({ type: 'exited', status: 0 });
    await ending(child);
  });

  test('that is asked for ends its input with the key, twice within a line', async () => {
    const child = dsh.shell('printf "a\\nb" | $DSH -t cat');
    const client = await started();
    expect((await client.expect('data')).bytes).toEqual(bytes('a\nb'));
    expect((await client.expect('data')).bytes).toEqual(bytes('\x04\x04'));
    client.send({ type: 'exited', status: 0 });
    await ending(child);
    expect(client.frames.some(({ type }) => type === 'eof')).toBe(false);
  });
});

describe('a stop', () => {
  test('that is forwarded comes back as one, and waking up is forwarded', async () => {
    const child = dsh.shell('echo | $DSH cat & echo $!; wait $!');
    const client = await started();
    // A stop that comes before the client has heard STARTED is the client's own.
    await client.expect('data');
    const [pid] = await new Promise<string[]>((resolve) => {
      child.stdout!.once('data', (piece: Buffer) => resolve(String(piece).split('\n')));
    });
    process.kill(Number(pid), 'SIGTSTP');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 20 });
    client.send({ type: 'stopped', signal: 19 });
    await stateOf(Number(pid), 'T');
    process.kill(Number(pid), 'SIGCONT');
    expect(await client.expect('signal')).toEqual({ type: 'signal', signal: 18 });
    client.send({ type: 'exited', status: 0 });
    await ending(child);
  });
});

async function stateOf(pid: number, state: string): Promise<void> {
  await waitUntil(`process ${pid} to be ${state}`, () =>
    readFileSync(`/proc/${pid}/stat`, 'latin1').includes(`) ${state} `),
  );
}
