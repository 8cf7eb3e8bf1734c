/** Tests dshctl's progress spinner, and that quick commands do not load its libraries. */
import { readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const dshctl = `${projectDirectory}/bin/dshctl`;
const probe = `${dshctl} up --dry-run -e false h2`;
const CYAN = '\x1b[36m';

/**
 * Runs a shell command on a terminal, with `input` typed ahead, and returns the terminal's output.
 */
async function onTerminal(line: string, input = ''): Promise<string> {
  const env = { TERM: 'xterm', SHELL: '/bin/sh', CI: undefined };
  const script = `stty cols 80; ${line}`;
  return (await execa({ env, input, reject: false })`script -qec ${script} /dev/null`).stdout;
}

test('the spinner shows progress and leaves typed input for the next command', async () => {
  const screen = await onTerminal(`${probe}; read -r line; echo "got $line"`, 'typed\n');
  expect(screen).toMatch(/^ {2}h2 +(?:connecting|probing)/m);
  expect(screen).toContain(CYAN);
  expect(screen).toContain('got typed');
});

test("NO_COLOR disables the spinner's color", async () => {
  const screen = await onTerminal(`NO_COLOR=1 ${probe}`);
  expect(screen).toContain('connecting');
  expect(screen).not.toContain(CYAN);
});

test.each([
  ['a dumb terminal', `TERM=dumb ${probe}`],
  ['a terminal without a width', `stty cols 0; ${probe}`],
  ['a pipe', `${probe} 2>&1 | cat`],
])('no spinner is shown on %s', async (_, line) => {
  const screen = await onTerminal(line);
  expect(screen).toMatch(/h2 +FAILED/);
  expect(screen).not.toContain('connecting');
});

test('Ctrl-C interrupts dshctl while the spinner runs', async () => {
  writeFileSync(`${directory}/rsh`, '#!/bin/sh\necho "rsh $PPID." >/dev/tty\nexec sleep 1000\n', {
    mode: 0o755,
  });
  const line = `stty cols 80; exec ${dshctl} up --dry-run -e ${directory}/rsh h2`;
  const terminal = execa({ env: { TERM: 'xterm' }, reject: false })`script -qec ${line} /dev/null`;
  let status = '';
  terminal.stdout.on('data', (chunk: Buffer) => {
    const pid = /rsh (\d+)\./.exec(String(chunk))?.[1];
    if (pid === undefined) return;
    status = readFileSync(`/proc/${pid}/status`, 'utf8');
    terminal.stdin.write('\x03');
  });
  expect((await terminal).exitCode).toBe(130);
  // A library's exit handlers would swallow SIGINT only occasionally, so check that there are none.
  // They also catch SIGHUP, the lowest bit of the mask.
  expect(status).toMatch(/^SigCgt:.*[02468ace]$/m);
});

test.each(['status', 'jobs'])('dshctl %s loads neither execa nor ora', async (command) => {
  // The launcher would hide NODE_DEBUG.
  const script = `${projectDirectory}/dist/dshctl.cjs`;
  const env = { NODE_DEBUG: 'module', DSH_SOCKET: `${directory}/none` };
  const { stderr } = await execa({ env, reject: false })`${process.execPath} ${script} ${command}`;
  expect(stderr).toContain('/chunks/');
  expect(stderr).not.toMatch(/chunks\/(?:execa|ora)/);
});
