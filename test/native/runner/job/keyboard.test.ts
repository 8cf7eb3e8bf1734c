/** Tests keyboard forwarding and mode reporting for a terminal that mirrors the client's. */
import { chmodSync, copyFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { type Frame, TERMINAL_MODES_BYTES } from '../../../../src/core/wire/frame.ts';
import { startRunner, type TestJob, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { copyRunner, nativeRunner } from '../../program.ts';

const [ECHO, ICANON, EXTPROC] = [0o10, 0o2, 0o200000];
/** Perl can make these system calls only by number, and the numbers are those of x86-64. */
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
const tempDirectory = createTemporaryDirectory();
let runner: TestRunner;

/** Returns canonical modes with echo and EXTPROC, which leaves line editing to the client. */
function createClientModes(): Uint8Array {
  const modes = Buffer.alloc(TERMINAL_MODES_BYTES);
  const [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG] = [0o400, 0o5, 0o277, 0o1];
  [ICRNL, ONLCR_OPOST, B38400_CS8_CREAD, ISIG | ICANON | ECHO | EXTPROC].forEach((flags, index) => {
    modes.writeUInt32BE(flags, index * 4);
  });
  // VEOF is ^D, and VMIN is 1.
  modes[17 + 4] = 4;
  modes[17 + 6] = 1;
  return modes;
}

function run(script: string, changes: Partial<Command> = {}): TestJob {
  const argv = toBytes('bash', '--norc', '--noprofile', '-c', script);
  return runner.start({ arguments: argv, terminals: 7, modes: createClientModes(), ...changes });
}

function type(job: TestJob, keys: string): void {
  job.send({ type: 'data', stream: 3, bytes: Buffer.from(keys) });
}

function flagsOf(frame: Frame): number {
  return frame.type === 'modes' ? Buffer.from(frame.fields).readUInt32BE(12) : 0;
}

/** Returns the job's KEYS, MODES and DATA frames as strings, in order. */
function transcript(job: TestJob): readonly string[] {
  return job.frames.flatMap((frame) => {
    if (frame.type === 'keys') return ['keys'];
    if (frame.type === 'modes') return [flagsOf(frame) & ECHO ? 'echo' : 'no echo'];
    return frame.type === 'data' ? [Buffer.from(frame.bytes).toString()] : [];
  });
}

describe("a terminal that mirrors the client's", () => {
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  it('sends neither KEYS nor MODES for a command that only writes', async () => {
    const job = run('echo out; echo tty >/dev/tty; stty size');
    await job.finalFrame();
    expect(transcript(job).join('')).toBe('out\r\ntty\r\n0 0\r\n');
  });

  it('reports a mode change before the prompt that follows it', async () => {
    const job = run('stty -echo; printf password:; read -r x; stty echo; echo "<$x>"');
    await job.waitForText(1, 'password:');
    expect(transcript(job)).toEqual(['no echo', 'password:']);
    type(job, 'secret\n');
    await job.finalFrame();
    expect(transcript(job).slice(2)).toEqual(['echo', '<secret>\r\n']);
  });

  it('reports the modes that a program leaves behind when it exits', async () => {
    const job = run('stty -echo');
    await job.finalFrame();
    expect(transcript(job)).toEqual(['no echo']);
  });

  it('leaves line editing to the client even after `stty sane`', async () => {
    const job = run('stty sane && read -r x; echo "<$x>"');
    await job.frame('modes');
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'typed\n');
    await job.finalFrame();
    // An echo would show the line twice.
    expect(job.output(1).toString()).toBe('<typed>\r\n');
  });

  it.each([
    ['read', 'read -r x'],
    ['poll', `perl -e 'vec($in, 0, 1) = 1; select($in, undef, undef, undef)'; read -r x`],
    ['/dev/tty', 'read -r x </dev/tty'],
    ...callsByNumber,
  ])('requests input only once a process waits for it: %s', async (name, read) => {
    const pipe = join(tempDirectory, name.replace('/dev/', ''));
    const script = `mkfifo ${pipe}; echo ready; read -r go <${pipe}; ${read}; echo "<$x>"`;
    const job = run(script);
    await job.waitForText(1, 'ready');
    job.send({ type: 'keys' });
    // By the time another job has finished, the runner has polled for a reader.
    await run('true').finalFrame();
    expect(transcript(job)).toEqual(['ready\r\n']);
    writeFileSync(pipe, 'go\n');
    await job.frame('keys');
    type(job, 'typed\n');
    await job.finalFrame();
    expect(job.output(1).toString()).toContain('<typed>');
  });

  it('requests a second line only after the first has been read and a process waits again', async () => {
    const job = run('read -r x; read -r y; echo "<$x$y>"');
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'one\n');
    job.send({ type: 'keys' });
    await job.frame('keys', (frame) => job.frames.indexOf(frame) !== indexOfFirstKeys(job));
    type(job, 'two\n');
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('<onetwo>\r\n');
  });

  it('reports unchanged modes again after SIGCONT, because the shell has reset them', async () => {
    const job = run('stty -echo; trap "stty -echo; exit" CONT; echo ready; while :; do wait; done');
    await job.waitForText(1, 'ready');
    job.send({ type: 'signal', signal: constants.signals.SIGCONT, isForGroup: 1 });
    await job.finalFrame();
    expect(transcript(job)).toEqual(['no echo', 'ready\r\n', 'no echo']);
  });

  it('treats ^D as end of file', async () => {
    const job = run('cat; echo over');
    type(job, '\u0004');
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('over\r\n');
  });

  it("shortens later waits once it finds no reader among the command's processes, as with screen -r", async () => {
    const script = 'stty -icanon; mkfifo $0; echo ready; read -r go <$0';
    const pipes = [1, 2, 3].map((number) => join(tempDirectory, `unseen-${number}`));
    const jobs = pipes.map((pipe) =>
      run(script, { arguments: toBytes('bash', '-c', script, pipe) }),
    );
    await Promise.all(jobs.map((job) => job.waitForText(1, 'ready')));
    const primedJob = jobs[1]!;
    primedJob.send({ type: 'keys' });
    const first = await primedJob.frame('keys');
    const responseOrder: number[] = [];
    const all = jobs.map(async (job, index) => {
      await job.frame('keys', (frame) => frame !== first);
      responseOrder.push(index);
    });
    for (const job of jobs) job.send({ type: 'keys' });
    await Promise.all(all);
    // Without the shorter wait, the runner would respond in the order of its jobs.
    expect(responseOrder[0]).toBe(1);
    for (const pipe of pipes) writeFileSync(pipe, 'go\n');
    await Promise.all(jobs.map((job) => job.finalFrame()));
  });

  it('requests the next keystroke on its own in noncanonical mode', async () => {
    const job = run('stty -icanon; head -c 1; echo; head -c 1 >/dev/null');
    await job.frame('modes');
    type(job, 'a');
    await job.waitForText(1, 'a\r\n');
    await job.frame('keys');
    type(job, 'b');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  });
});

describe('a runner with an unprivileged user', { tags: ['root', 'privileged-namespaces'] }, () => {
  it('requests input for a program that is not visible in /proc', async () => {
    // Simulates sudo on a node where users can see only their own processes.
    const program = join(tempDirectory, 'head');
    copyFileSync('/usr/bin/head', program);
    chmodSync(program, 0o4755);
    const wrapper = join(tempDirectory, 'hidden');
    const mount = 'mount -n -t proc -o hidepid=2 proc /proc';
    const user = 'setpriv --reuid 65534 --regid 65534 --clear-groups';
    writeFileSync(
      wrapper,
      `#!/bin/sh\nexec unshare --mount sh -c '${mount}; exec ${user} ${copyRunner(tempDirectory)} --serve'\n`,
    );
    chmodSync(wrapper, 0o755);
    runner = await startRunner(wrapper);
    const job = run(`${program} -n 1`);
    job.send({ type: 'keys' });
    await job.frame('keys');
    type(job, 'typed\n');
    await job.finalFrame();
    expect(job.output(1).toString()).toBe('typed\r\n');
    runner.link.destroy();
  });
});

function indexOfFirstKeys(job: TestJob): number {
  return job.frames.findIndex(({ type: name }) => name === 'keys');
}
