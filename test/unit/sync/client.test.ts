/** Tests the client of the sync process, with the built program. */
import { expect, onTestFinished, test } from 'vitest';
import { runSyncRequest } from '../../../src/sync/client.ts';
import type { SyncRequest } from '../../../src/sync/protocol.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

test('the stack of a bug goes to the log, and only its message to the user', async () => {
  const { argv } = process;
  onTestFinished(() => {
    process.argv = argv;
  });
  process.argv = [process.execPath, `${projectDirectory}/dist/agent.cjs`];

  const [reports, stacks]: [string[], string[]] = [[], []];
  const outcome = await runSyncRequest(null as unknown as SyncRequest, {
    environment: Object.entries(process.env).map((entry) => entry.join('=')),
    report: (_, message) => reports.push(message),
    logStack: (stack) => stacks.push(stack),
  });

  expect(outcome).toMatchObject({ message: "Cannot read properties of null (reading 'umask')" });
  expect(reports).toEqual([]);
  expect(stacks.join()).toMatch(/sync process: TypeError: .*\n.* at .*sync\.cjs/);
});
