/** Tests the client of the sync process, with the built program. */
import { execSync } from 'node:child_process';
import { beforeEach, expect, test } from 'vitest';
import { runInspection, runSyncRequest } from '../../../src/sync/client.ts';
import type { SyncRequest } from '../../../src/sync/protocol.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

beforeEach(() => {
  const { argv } = process;
  process.argv = [process.execPath, `${projectDirectory}/dist/agent.cjs`];
  return () => {
    process.argv = argv;
  };
});

test('the stack of a bug goes to the log, and only its message to the user', async () => {
  const [reports, stacks]: [string[], string[]] = [[], []];
  const outcome = await runSyncRequest(null as unknown as SyncRequest, {
    environment: Object.entries(process.env).map((entry) => entry.join('=')),
    report: (_, message) => reports.push(message),
    logStack: (stack) => stacks.push(stack),
  });

  expect(outcome).toMatchObject({ message: "Cannot read properties of null (reading 'umask')" });
  expect(reports).toEqual([]);
  expect(stacks.join()).toMatch(/sync process: TypeError: .*\n.* at .*\.cjs:\d+/);
});

test("one process serves commands with different variables, and obeys each one's", async () => {
  const home = createTemporaryDirectory();
  execSync('git init -q project; touch project/data; echo data >rules', { cwd: home });
  const request = {
    directory: `${home}/project`,
    includedPaths: [],
    outputFiles: [],
    checksDecisions: true,
  };
  const pids = new Set<number>();
  const inspect = (...variables: string[]) =>
    runInspection(request, {
      environment: [`HOME=${home}`, `PATH=${process.env['PATH']}`, ...variables],
      logStack: expect.fail,
      countTraffic(pid) {
        pids.add(pid);
        return () => {};
      },
    });

  expect(await inspect('OLDPWD=/')).toMatchObject({ kind: 'done' });
  const outcome = await inspect(`GIT_CONFIG_PARAMETERS='core.excludesFile=${home}/rules'`);
  expect(outcome).toMatchObject({ message: expect.stringContaining('git ignores: data') });
  expect(pids.size).toBe(1);
});
