/** Tests which failed requests the node's end of a handover logs, with the built program. */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';

test('a bug is logged with its stack, and an expected failure is not', () => {
  const store = randomUUID();
  const directory = `/var/tmp/dsh-${process.getuid!()}/jobs-${store}`;
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const send = (op: string, ...args: unknown[]): string =>
    spawnSync(process.execPath, [`${projectDirectory}/dist/dshctl.js`, '__handover'], {
      input: `${JSON.stringify({ op, args })}\n`,
      env: { ...process.env, DSH_JOB_STORE: store },
      encoding: 'utf8',
    }).stderr;

  // JSON does not escape U+2028, which must not end the request.
  expect(send('join', '/missing\u2028')).toMatch(/^[^\n]*\/missing[^\n]*\n$/);
  expect(existsSync(directory)).toBe(false);
  expect(send('identify', null)).toBe("Cannot read properties of null (reading 'map')\n");
  expect(readFileSync(`${directory}/service.log`, 'utf8')).toMatch(
    /handover: TypeError: .*\n +at /,
  );
});
