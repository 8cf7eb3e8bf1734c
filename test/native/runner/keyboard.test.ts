/** What the native runner says of a command's terminal that stands for one at the client. */
import { chmodSync, copyFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { type Command, MODES_BYTES } from '../../../src/core/wire/command.ts';
import type { Frame } from '../../../src/core/wire/frame.ts';
import { startRunner, type TestJob, type TestRunner, toBytes } from '../../fixtures/runner.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';
import { copyRunner, nativeProgram } from '../program.ts';

const [ECHO, ICANON, EXTPROC] = [0o10, 0o2, 0o200000];
/** Perl knows these calls only by their numbers on x86-64. */
const callsByNumber: [name: string, read: string][] =
  process.arch === 'x64'
    ? [
        [
          'epoll_pwait2',
          `perl -e '$event = pack "LQ", 1, 0; $epoll = syscall 291, 0;
            syscall 233, $epoll, 1, 0, $event; syscall 441, $epoll, $event, 1, 0, 0, 8'; read -r x`,
        ],
        [
          'splice',
          `x=$(perl -e 'pipe R, W; syscall 275, 0, 0, fileno W, 0, 99, 0; sysread R, $x, 99;
            print $x')`,
        ],
      ]
    : [];
const folder = createTemporaryFolder();
let runner: TestRunner;

/** The modes of a terminal that edits and echoes lines, and leaves that to the client's. */
function modesOfClient(): Uint8Array {
  const modes = Buffer.alloc(MODES_BYTES);
  const [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG] = [0o400, 0o5, 0o277, 0o1];
  [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG | ICANON | ECHO | EXTPROC].forEach((flags, index) => {
    modes.writeUInt32BE(flags, index * 4);
  });
  // ^D ends the input, and a program that reads single keys waits for one.
  modes[17 + 4] = 4;
  modes[17 + 6] = 1;
  return modes;
}

function run(text: string, changes: Partial<Command> = {}): TestJob {
  const words = toBytes('bash', '--norc', '--noprofile', '-c', text);
  return runner.start({ arguments: words, terminals: 7, modes: modesOfClient(), ...changes });
}

function type(job: TestJob, keys: string): void {
  job.send({ type: 'data', stream: 3, bytes: Buffer.from(keys) });
}

function flagsOf(frame: Frame): number {
  return frame.type === 'modes' ? Buffer.from(frame.fields).readUInt32BE(12) : 0;
}

/** The frames that tell of keys, modes and output, in their order. */
function story(job: TestJob): readonly string[] {
  return job.frames.flatMap((frame) => {
    if (frame.type === 'keys') return ['keys'];
    if (frame.type === 'modes') return [flagsOf(frame) & ECHO ? 'echo' : 'no echo'];
    return frame.type === 'data' ? [Buffer.from(frame.bytes).toString()] : [];
  });
}

describe('a terminal of the client', () => {
  beforeAll(async () => {
    runner = await startRunner(nativeProgram);
    return () => runner.link.destroy();
  });

  it('is left alone by a command that only writes to it', async () => {
    const job = run('echo out; echo tty >/dev/tty; stty size');
    await job.end();
    expect(story(job).join('')).toBe('out\r\ntty\r\n0 0\r\n');
  });

  it('gets the modes that a program sets, before the question', async () => {
    const job = run('stty -echo; printf password:; read -r x; stty echo; echo "<$x>"');
    await job.said(1, 'password:');
    expect(story(job)).toEqual(['no echo', 'password:']);
    type(job, 'secret\n');
    await job.end();
    expect(story(job).slice(2)).toEqual(['echo', '<secret>\r\n']);
  });

  it('gets modes that a program leaves when it ends', async () => {
    const job = run('stty -echo');
    await job.end();
    expect(story(job)).toEqual(['no echo']);
  });

  it('goes on editing lines after `stty sane`', async () => {
    const job = run('stty sane && read -r x; echo "<$x>"');
    await job.frame('modes');
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'typed\n');
    await job.end();
    // An echo would show the line twice.
    expect(job.output(1).toString()).toBe('<typed>\r\n');
  });

  it.each([
    ['read', 'read -r x'],
    ['poll', `perl -e 'vec($in, 0, 1) = 1; select($in, undef, undef, undef)'; read -r x`],
    ['/dev/tty', 'read -r x </dev/tty'],
    ...callsByNumber,
  ])('keeps a line until a process waits for it: %s', async (name, read) => {
    const pipe = join(folder, name.replace('/dev/', ''));
    const text = `mkfifo ${pipe}; echo ready; read -r go <${pipe}; ${read}; echo "<$x>"`;
    const job = run(text);
    await job.said(1, 'ready');
    job.send({ type: 'keys' });
    // Meanwhile the runner has looked for a reader.
    await run('true').end();
    expect(story(job)).toEqual(['ready\r\n']);
    writeFileSync(pipe, 'go\n');
    await job.frame('keys');
    type(job, 'typed\n');
    await job.end();
    expect(job.output(1).toString()).toContain('<typed>');
  });

  it('keeps the second line until the first was read, and a process waits again', async () => {
    const job = run('read -r x; read -r y; echo "<$x$y>"');
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'one\n');
    job.send({ type: 'keys' });
    await job.frame('keys', (frame) => job.frames.indexOf(frame) !== firstKeys(job));
    type(job, 'two\n');
    await job.end();
    expect(job.output(1).toString()).toBe('<onetwo>\r\n');
  });

  it('gets modes that a program sets again after a stop, as the shell has changed them', async () => {
    const job = run('stty -echo; trap "stty -echo; exit" CONT; echo ready; while :; do wait; done');
    await job.said(1, 'ready');
    job.send({ type: 'signal', signal: constants.signals.SIGCONT });
    await job.end();
    expect(story(job)).toEqual(['no echo', 'ready\r\n', 'no echo']);
  });

  it('ends the input by its key', async () => {
    const job = run('cat; echo over');
    type(job, '\u0004');
    await job.end();
    expect(job.output(1).toString()).toBe('over\r\n');
  });

  it('lets a reader that is no process of the command, as of `screen -r`, wait long only once', async () => {
    const text = 'stty -icanon; mkfifo $0; echo ready; read -r go <$0';
    const pipes = [1, 2, 3].map((number) => join(folder, `unseen-${number}`));
    const jobs = pipes.map((pipe) => run(text, { arguments: toBytes('bash', '-c', text, pipe) }));
    await Promise.all(jobs.map((job) => job.said(1, 'ready')));
    const known = jobs[1]!;
    known.send({ type: 'keys' });
    const first = await known.frame('keys');
    const answers: number[] = [];
    const all = jobs.map(async (job, index) => {
      await job.frame('keys', (frame) => frame !== first);
      answers.push(index);
    });
    for (const job of jobs) job.send({ type: 'keys' });
    await Promise.all(all);
    // Without that, the runner would answer in the order of its jobs.
    expect(answers[0]).toBe(1);
    for (const pipe of pipes) writeFileSync(pipe, 'go\n');
    await Promise.all(jobs.map((job) => job.end()));
  });

  it('says by itself that a program wants the next key', async () => {
    const job = run('stty -icanon; head -c 1; echo; head -c 1 >/dev/null');
    await job.frame('modes');
    type(job, 'a');
    await job.said(1, 'a\r\n');
    await job.frame('keys');
    type(job, 'b');
    expect(await job.end()).toEqual({ type: 'exited', status: 0 });
  });
});

describe('another user', { tags: ['root', 'privileged-namespaces'] }, () => {
  it('gets keys for a program that /proc hides from the runner', async () => {
    // As sudo is, on a machine where users see only their own processes.
    const program = join(folder, 'head');
    copyFileSync('/usr/bin/head', program);
    chmodSync(program, 0o4755);
    const wrapper = join(folder, 'hidden');
    const mount = 'mount -n -t proc -o hidepid=2 proc /proc';
    const user = 'setpriv --reuid 65534 --regid 65534 --clear-groups';
    writeFileSync(
      wrapper,
      `#!/bin/sh\nexec unshare --mount sh -c '${mount}; exec ${user} ${copyRunner(folder)} --serve'\n`,
    );
    chmodSync(wrapper, 0o755);
    runner = await startRunner(wrapper);
    const job = run(`${program} -n 1`);
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'typed\n');
    await job.end();
    expect(job.output(1).toString()).toBe('typed\r\n');
    runner.link.destroy();
  });
});

function firstKeys(job: TestJob): number {
  return job.frames.findIndex(({ type: name }) => name === 'keys');
}
