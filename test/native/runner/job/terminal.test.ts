/** Tests commands that the runner runs on a pseudoterminal. */
import { constants } from 'node:os';
import { beforeAll, describe, expect, it } from 'vitest';
import { TERMINAL_MODES_BYTES } from '../../../../src/core/wire/frame.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { createLivenessPipe } from '../../../fixtures/liveness-pipe.ts';
import { startRunner, type TestJob, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { nativeRunner } from '../../program.ts';

const tempDirectory = createTemporaryDirectory();
const window = { rows: 33, columns: 101, widthPixels: 800, heightPixels: 600 };
let runner: TestRunner;

function onTerminal(script: string, changes: Partial<Command> = {}, argv0 = 'bash'): TestJob {
  const argv = toBytes('bash', '--norc', '--noprofile', '-c', script, argv0);
  return runner.start({ arguments: argv, terminals: 7, window, ...changes });
}

function type(job: TestJob, keys: string): void {
  job.send({ type: 'data', stream: 0, bytes: Buffer.from(keys) });
}

describe('a terminal', () => {
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  it('appears as descriptors 0, 1 and 2 and as /dev/tty, with the requested size', async () => {
    const job = onTerminal(
      'test -t 0 -a -t 1 -a -t 2 && stty size && echo typed >/dev/tty; tty <&2; cut -d" " -f8 /proc/$$/stat',
    );
    const { pid } = await job.frame('started');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toMatch(
      new RegExp(`^33 101\r\ntyped\r\n/dev/pts/\\d+\r\n *${pid}\r\n$`),
    );
    expect(job.frames.some((frame) => frame.type === 'eof' && frame.stream === 2)).toBe(false);
  });

  it('has the modes of the client', async () => {
    const modes = Buffer.alloc(TERMINAL_MODES_BYTES);
    const [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG_ICANON] = [0o400, 0o5, 0o277, 0o3];
    [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG_ICANON].forEach((flags, index) => {
      modes.writeUInt32BE(flags, index * 4);
    });
    // VINTR is ^X.
    modes[17] = 0x18;
    const job = onTerminal('stty -a', { modes });
    await job.finalFrame();
    const report = job.output(1).toString();
    expect(report).toMatch(/speed 38400 baud/);
    expect(report).toMatch(/intr = \^X; quit = <undef>/);
    expect(report).toMatch(/ icanon .*-echo /s);
    expect(report).toMatch(/ icrnl .*-ixon/s);
  });

  it('echoes, edits lines, and treats ^D as end of file', async () => {
    const job = onTerminal('cat; echo over');
    type(job, 'abX\u007fc\r');
    await job.waitForText(1, 'abc\r\n');
    job.send({ type: 'eof', stream: 0 });
    type(job, '\u0004');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toContain('abc\r\nover\r\n');
  });

  it('sends SIGWINCH to the command when it is resized', async () => {
    const job = onTerminal("trap 'stty size; kill $!; exit' WINCH; sleep 1000 & echo ready; wait");
    await job.waitForText(1, 'ready');
    job.send({ type: 'resize', rows: 50, columns: 132 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toContain('50 132\r\n');
  });

  it.each([
    ['^C', '\u0003', 'SIGINT'],
    ['^\\', '\u001c', 'SIGQUIT'],
  ] as const)('turns %s into a signal', async (_, key, name) => {
    // A shell would ignore SIGQUIT, so wait until cat itself echoes the input.
    const job = onTerminal('ulimit -c 0; exec cat');
    type(job, 'ready\r');
    await job.waitForText(1, 'ready\r\nready');
    type(job, key);
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals[name] });
  });

  it('stops the command on ^Z, and continues it on SIGCONT', async () => {
    const job = onTerminal('echo ready; cat');
    await job.waitForText(1, 'ready');
    type(job, '\u001a');
    expect(await job.frame('stopped')).toEqual({
      type: 'stopped',
      signal: constants.signals.SIGTSTP,
    });
    job.send({ type: 'signal', signal: constants.signals.SIGCONT, isForGroup: 1 });
    type(job, 'again\r\u0004');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toContain('again\r\nagain\r\n');
  });

  it('supports job control in an interactive shell', async () => {
    const argv = toBytes('bash', '--norc', '--noprofile', '+o', 'history', '-i');
    const job = runner.start({
      arguments: argv,
      terminals: 7,
      environment: toBytes('PATH=/usr/bin:/bin', 'PS1=prompt:', 'TERM=dumb'),
    });
    await job.waitForText(1, 'prompt:');
    // Wait between inputs, because keys typed before a program sets its modes may be misread.
    type(job, 'printf "r%s\\n" eady; cat\r');
    await job.waitForText(1, 'ready');
    type(job, 'hello\r');
    await job.waitForText(1, 'hello\r\nhello\r\n');
    type(job, '\u001a');
    await job.waitForText(1, 'Stopped                 cat\r\nprompt:');
    type(job, 'fg\r');
    await job.waitForText(1, 'fg\r\ncat\r\n');
    type(job, 'back\r');
    await job.waitForText(1, 'back\r\nback\r\n');
    type(job, '\u0003');
    await job.waitForText(1, '^C\r\nprompt:');
    type(job, 'exit 7\r');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 7 });
    expect(job.output(1).toString()).not.toContain('no job control');
    expect(job.frames.some((frame) => frame.type === 'stopped')).toBe(false);
  });

  it("sends the client's SIGINT to the foreground process group", async () => {
    // The signal may kill sleep before that has started to ignore it.
    const foreground = `trap 'echo job; kill $! 2>/dev/null; exit 3' INT; sleep 1000 & echo ready; wait`;
    const job = onTerminal('set -m; trap "echo shell" INT; sh -c "$0"; echo $?', {}, foreground);
    await job.waitForText(1, 'ready');
    job.send({ type: 'signal', signal: constants.signals.SIGINT, isForGroup: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('ready\r\njob\r\n3\r\n');
  });

  it('carries only stderr if only stderr is a terminal', async () => {
    const job = onTerminal('echo out; echo err >&2; cat', { terminals: 4 });
    type(job, 'in');
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('out\nin');
    expect(job.output(2).toString()).toBe('err\r\n');
  });

  it('echoes on stream 0 if only stdin is a terminal', async () => {
    const job = onTerminal('read -r line; echo "<$line>"', { terminals: 1 });
    type(job, 'typed\r');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(0).toString()).toBe('typed\r\n');
    expect(job.output(1).toString()).toBe('<typed>\n');
  });

  it('loses no output', async () => {
    const job = onTerminal('stty -opost; head -c 1000000 /dev/zero; printf end');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1)).toHaveLength(1_000_003);
    expect(job.output(1).subarray(-3).toString()).toBe('end');
  });

  it('stays open while the command has no descriptor for it', async () => {
    const script = 'exec 1>&- 2>&-; echo closed >/dev/tty; read -r _; echo back >/dev/tty';
    const job = onTerminal(script, { terminals: 6 });
    await job.waitForText(1, 'closed');
    type(job, '\n');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('closed\r\nback\r\n');
  });

  it('hangs up when the reader of its output closes', async () => {
    const lifeline = createLivenessPipe(tempDirectory);
    const job = onTerminal(`exec sleep 1000 3>${lifeline.path}`);
    await lifeline.opened;
    job.send({ type: 'broken', stream: 1 });
    expect(await job.finalFrame()).toEqual({ type: 'signaled', signal: constants.signals.SIGHUP });
    await lifeline.closed;
  });
});
