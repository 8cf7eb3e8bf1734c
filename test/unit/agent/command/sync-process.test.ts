/** Tests the agent's side of the sync process, with the built program. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { runSyncRequest, type SyncOptions } from '../../../../src/agent/command/sync-process.ts';
import { openAgentLog } from '../../../../src/agent/log.ts';
import type { SyncRequest } from '../../../../src/sync/protocol.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

test("the stack of a bug goes to the agent's log, and only its message to the user", async () => {
  const { argv } = process;
  onTestFinished(() => {
    process.argv = argv;
  });
  process.argv = [process.execPath, `${projectDirectory}/dist/agent.cjs`];
  const path = `${createTemporaryDirectory()}/log`;
  openAgentLog(path, 'error');

  const reports: string[] = [];
  const outcome = await runSyncRequest(null as unknown as SyncRequest, {
    environment: Object.entries(process.env).map((entry) => entry.join('=')),
    report: (_, message) => reports.push(message),
    traffic: { includeSession: () => () => {} } as unknown as SyncOptions['traffic'],
    signal: new AbortController().signal,
  });

  expect(outcome).toMatchObject({ message: "Cannot read properties of null (reading 'umask')" });
  expect(reports).toEqual([]);
  expect(readFileSync(path, 'utf8')).toMatch(/sync process: TypeError: .*\n.* at .*sync\.cjs/);
});
