/** A make that a recipe of another calls through dsh. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const outer = `all:
\t+@./job-server >outer
\t+@dsh -H $(HOST) $(MAKE) --no-print-directory -C sub
`;

/** Opening a named pipe waits for the other side: neither recipe ends before both have begun. */
const inner = `all: one other
one other: | pipe
pipe:
\t@mkfifo pipe
one:
\t@echo met >pipe
other:
\t@cat pipe
\t+@../job-server >../inner
`;

/** Says which it is: by descriptors, whose pipe must be named too, or by the path of a named pipe. */
const jobServer = `#!/bin/sh
echo "$MAKEFLAGS" | grep -o 'jobserver-auth=[^ ]*'
readlink /proc/self/fd/3
`;

describe('make -j3 of dsh make', { tags: ['openssh-server', 'openssh-client', 'make'] }, () => {
  const directory = createTemporaryFolder();
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
    mkdirSync(join(directory, 'sub'));
    writeFileSync(join(directory, 'Makefile'), outer);
    writeFileSync(join(directory, 'sub/Makefile'), inner);
    writeFileSync(join(directory, 'job-server'), jobServer, { mode: 0o755 });
  });
  afterAll(() => lab.close());

  test.each([
    { host: 'h1', where: 'here, by the same job server', isSame: true },
    { host: 'h2', where: 'on a node, by one of its own', isSame: false },
  ])('runs recipes at the same time $where', async ({ host, isSame }) => {
    // It ends them all, while a deadline of runCommand would end the outer make alone.
    const words = ['timeout', '100', 'make', '-j3', `HOST=${host}`];
    const result = await lab.runFrom('h1', words, { directory, deadlineMs: 200_000 });
    expect(result).toMatchObject({ status: 0, stdout: 'met\n', stderr: '' });
    expect(read('outer')).toMatch(/^jobserver-auth=/);
    expect(read('inner') === read('outer')).toBe(isSame);
  });
});
