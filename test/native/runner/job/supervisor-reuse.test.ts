/** Tests that a supervisor is reused after a command that leaves no processes behind. */
import { constants } from 'node:os';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import type { Command } from '../../../fixtures/wire/command-codec.ts';
import { isAlive, parentOf } from '../../processes.ts';
import { nativeRunner } from '../../program.ts';

const { SIGKILL, SIGTERM } = constants.signals;

describe('a supervisor', () => {
  let runner: TestRunner;
  beforeAll(async () => {
    runner = await startRunner(nativeRunner);
    return () => runner.link.destroy();
  });

  /** Runs a script that exits at the end of its input, and returns its supervisor's PID. */
  async function run(script: string, changes: Partial<Command> = {}): Promise<number> {
    const job = runner.start({ arguments: toBytes('sh', '-c', script), ...changes });
    const supervisor = parentOf((await job.frame('started')).pid);
    job.send({ type: 'eof', stream: 0 });
    expect(await job.finalFrame()).toMatchObject({ type: 'exited', status: 0 });
    return supervisor;
  }

  it('runs the next command, which inherits nothing from the previous one', async () => {
    const previousScript = 'umask 077; cd /tmp; ulimit -n 50; export X=1; read -r _; exit 0';
    const supervisor = await run(previousScript, { ignoredSignals: 1 << (SIGTERM - 1) });
    const printState = `echo $PPID; pwd; umask; echo "\${X-none}"; grep SigIgn /proc/self/status; ls /proc/self/fd`;
    const argv = toBytes('sh', '-c', printState);
    const job = runner.start({ arguments: argv, directory: Buffer.from('/'), umask: 0o22 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    const lines = job.output(1).toString().trim().split('\n');
    const ignored = `SigIgn:\t${'0'.repeat(16)}`;
    // Descriptor 3 is the directory that ls is reading.
    expect(lines).toEqual([`${supervisor}`, '/', '0022', 'none', ignored, '0', '1', '2', '3']);
  });

  it('is reused for consecutive commands, but not for concurrent ones', async () => {
    const first = await run('read -r _; exit 0');
    const concurrentJob = runner.start({ arguments: toBytes('cat') });
    expect(parentOf((await concurrentJob.frame('started')).pid)).toBe(first);
    const second = await run('read -r _; exit 0');
    expect(second).not.toBe(first);
    concurrentJob.send({ type: 'eof', stream: 0 });
    await concurrentJob.finalFrame();
    expect([first, second]).toContain(await run('read -r _; exit 0'));
  });

  it('exits after a command that has started a daemon', async () => {
    const supervisor = await run('setsid sleep 1000 >&- 2>&- & read -r _; exit 0');
    await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
  });

  it('is replaced if it was killed while idle', async () => {
    const supervisor = await run('read -r _; exit 0');
    process.kill(supervisor, SIGKILL);
    await waitUntil('the supervisor to exit', () => !isAlive(supervisor));
    expect(await run('read -r _; exit 0')).not.toBe(supervisor);
  });

  it('is not reused for a command that is too large for a message on the supervisor socket', async () => {
    const supervisor = await run('read -r _; exit 0');
    const long = `read -r _; exit 0 # ${'x'.repeat(100_000)}`;
    expect(await run(long)).not.toBe(supervisor);
  });

  it('kills its command when the runner dies, also after being reused', async () => {
    const dedicatedRunner = await startRunner(nativeRunner);
    await dedicatedRunner.start({ arguments: toBytes('true') }).finalFrame();
    const job = dedicatedRunner.start({ arguments: toBytes('sleep', '1000') });
    const { pid } = await job.frame('started');
    process.kill(dedicatedRunner.pid, SIGKILL);
    await waitUntil('the command to exit', () => !isAlive(pid));
  });
});
