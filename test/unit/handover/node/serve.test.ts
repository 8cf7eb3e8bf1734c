/** Tests how the node's end of a handover fails, with the built program. */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { greeting } from '../../../../src/handover/protocol.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';

test('a bug is logged with its stack, and an expected failure is not', () => {
  const store = randomUUID();
  const directory = `/var/tmp/dsh-${process.getuid!()}/jobs-${store}`;
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const send = (op: string, ...args: unknown[]): string =>
    spawnSync(process.execPath, [`${projectDirectory}/dist/dshctl.cjs`, '__handover'], {
      input: `${JSON.stringify(greeting)}\n${JSON.stringify({ op, args })}\n`,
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

test.each([
  ['has another protocol', [{ protocol: 0, dsh: '0.0.1' }], /^\{"protocol":[^\n]*\n$/],
  ['sends no greeting', [], /^$/],
])('a caller that %s gets no request performed', (_, first, output) => {
  const lines = [...first, { op: 'identify', args: [[]] }].map(
    (each) => `${JSON.stringify(each)}\n`,
  );
  const argv = [`${projectDirectory}/dist/dshctl.cjs`, '__handover'];
  expect(
    spawnSync(process.execPath, argv, { input: lines.join(''), encoding: 'utf8' }),
  ).toMatchObject({
    stdout: expect.stringMatching(output),
    stderr: expect.stringMatching(/^this node has dsh [\d.]+; install that version on your own/),
  });
});
