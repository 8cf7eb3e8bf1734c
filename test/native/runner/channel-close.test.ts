/** Tests that the runner kills all of its jobs when its channel closes. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { nativeRunner } from '../program.ts';
import { createLivenessPipe } from '../../fixtures/liveness-pipe.ts';
import { startRunner, type TestRunner, toBytes } from '../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const tempDirectory = createTemporaryDirectory();

describe('when the channel closes', () => {
  const disconnections: readonly [string, (runner: TestRunner) => void][] = [
    ['closed by the agent', (runner) => runner.link.end()],
    ['connection lost', (runner) => runner.link.destroy()],
    ['SIGINT', (runner) => process.kill(runner.pid, 'SIGINT')],
  ];

  it.each(disconnections)(
    '%s: every process is killed without time to clean up',
    async (name, disconnect) => {
      const runner = await startRunner(nativeRunner);
      const lifeline = createLivenessPipe(tempDirectory);
      const file = join(tempDirectory, `${name}.o`);
      writeFileSync(file, '');
      const script = `trap 'rm "$0"' TERM EXIT; sleep 1000 >${lifeline.path} & wait`;
      runner.start({ arguments: toBytes('sh', '-c', script, file) });
      runner.start({
        arguments: toBytes('sh', '-c', `trap '' TERM; sleep 1000 >${lifeline.path}`),
      });
      await lifeline.opened;
      disconnect(runner);
      expect(await runner.exited).toEqual({ status: 0, stderr: '' });
      await lifeline.closed;
      expect(existsSync(file)).toBe(true);
    },
  );

  it('the runner does not wait for an abandoned command', async () => {
    const runner = await startRunner(nativeRunner);
    const lifeline = createLivenessPipe(tempDirectory);
    const job = runner.start({
      arguments: toBytes('sh', '-c', `trap '' TERM; exec sleep 1000 >${lifeline.path}`),
    });
    await lifeline.opened;
    job.send({ type: 'abandon' });
    runner.link.end();
    expect(await runner.exited).toEqual({ status: 0, stderr: '' });
    await lifeline.closed;
  });
});
