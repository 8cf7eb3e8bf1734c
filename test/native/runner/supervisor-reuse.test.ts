/** A supervisor whose command has left nothing behind takes the next one. */
import { constants } from 'node:os';
import { beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { Command } from '../../../src/core/wire/command.ts';
import { startRunner, type TestRunner, toBytes } from '../../fixtures/runner.ts';
import { isAlive, parentOf } from '../processes.ts';
import { nativeProgram } from '../program.ts';

const { SIGKILL, SIGTERM } = constants.signals;

describe('a supervisor', () => {
  let runner: TestRunner;
  beforeAll(async () => {
    runner = await startRunner(nativeProgram);
    return () => runner.link.destroy();
  });

  /** Runs a line of shell that ends when its input does, and returns its supervisor. */
  async function run(text: string, changes: Partial<Command> = {}): Promise<number> {
    const job = runner.start({ arguments: toBytes('sh', '-c', text), ...changes });
    const supervisor = parentOf((await job.frame('started')).pid);
    job.send({ type: 'eof', stream: 0 });
    expect(await job.end()).toMatchObject({ type: 'exited', status: 0 });
    return supervisor;
  }

  it('takes the next command, which inherits nothing of the last', async () => {
    const last = 'umask 077; cd /tmp; ulimit -n 50; export X=1; read -r _; exit 0';
    const supervisor = await run(last, { ignoredSignals: 1 << (SIGTERM - 1) });
    const show = `echo $PPID; pwd; umask; echo "\${X-none}"; grep SigIgn /proc/self/status; ls /proc/self/fd`;
    const words = toBytes('sh', '-c', show);
    const job = runner.start({ arguments: words, directory: Buffer.from('/'), umask: 0o22 });
    expect(await job.end()).toEqual({ type: 'exited', status: 0 });
    const shown = job.output(1).toString().trim().split('\n');
    const ignored = `SigIgn:\t${'0'.repeat(16)}`;
    // 3 is the folder that ls reads.
    expect(shown).toEqual([`${supervisor}`, '/', '0022', 'none', ignored, '0', '1', '2', '3']);
  });

  it('is the same for commands in turn, and another one beside them', async () => {
    const first = await run('read -r _; exit 0');
    const beside = runner.start({ arguments: toBytes('cat') });
    expect(parentOf((await beside.frame('started')).pid)).toBe(first);
    const second = await run('read -r _; exit 0');
    expect(second).not.toBe(first);
    beside.send({ type: 'eof', stream: 0 });
    await beside.end();
    expect([first, second]).toContain(await run('read -r _; exit 0'));
  });

  it('leaves after a command that has left a daemon', async () => {
    const supervisor = await run('setsid sleep 1000 >&- 2>&- & read -r _; exit 0');
    await waitUntil('the supervisor to leave', () => !isAlive(supervisor));
  });

  it('that was killed while it was free is not missed', async () => {
    const supervisor = await run('read -r _; exit 0');
    process.kill(supervisor, SIGKILL);
    await waitUntil('the supervisor to end', () => !isAlive(supervisor));
    expect(await run('read -r _; exit 0')).not.toBe(supervisor);
  });

  it('is a new one for a command that is too long to be handed over', async () => {
    const supervisor = await run('read -r _; exit 0');
    const long = `read -r _; exit 0 # ${'x'.repeat(100_000)}`;
    expect(await run(long)).not.toBe(supervisor);
  });

  it('ends its command with the runner, as a new one does', async () => {
    const own = await startRunner(nativeProgram);
    await own.start({ arguments: toBytes('true') }).end();
    const job = own.start({ arguments: toBytes('sleep', '1000') });
    const { pid } = await job.frame('started');
    process.kill(own.pid, SIGKILL);
    await waitUntil('the command to end', () => !isAlive(pid));
  });
});
