/** Checks that a command which overtakes the invalidations of earlier changes waits for them on the node. */
import { expect, test } from 'vitest';
import { signalProcess } from '../../../../tools/lab/process-table.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  /** The node's kernel can run this command entirely from its caches. */
  const command = 'LC_ALL=C dsh -H h2 /usr/bin/stat -c %s file </dev/null';
  const findProcesses = (pattern: RegExp) =>
    lab.listProcesses('h2').filter(({ commandLine }) => pattern.test(commandLine));
  const signalMount = (signal: NodeJS.Signals): void =>
    findProcesses(/dsh-files mount/).forEach((each) => signalProcess(each, signal));

  test.for([
    ['continues', 'SIGCONT', { status: 0, stdout: '6\n' }],
    ['dies', 'SIGKILL', { stdout: expect.stringMatching(/^(6\n)?$/) }],
  ] as const)('no stale size is seen if a stalled mount %s', async ([, signal, expected]) => {
    await lab.check(`echo old >file; ${command}; ${command}; ${command}`);
    signalMount('SIGSTOP');
    const result = lab.run(`echo newer >file; ${command}`);
    await lab.check('wait_for grep -q newer file');
    expect(await lab.run(`timeout 2 env ${command}`)).toMatchObject({ status: 124, stdout: '' });
    signalMount(signal);
    expect(await result).toMatchObject(expected);
  });
}
