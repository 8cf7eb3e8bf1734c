/** Tests the job server of a sub-make that a recipe invokes through dsh. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const outer = `all:
\t+@./job-server >outer
\t+@dsh -H $(HOST) $(MAKE) --no-print-directory -C sub
`;

/**
 * Opening a named pipe blocks until the other end is opened, so both recipes must run concurrently
 * to finish.
 */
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

/**
 * Prints the identity of the job server: the path of its named pipe, or its descriptors and the
 * pipe that they refer to.
 */
const jobServer = `#!/bin/sh
echo "$MAKEFLAGS" | grep -o 'jobserver-auth=[^ ]*'
readlink /proc/self/fd/3
`;

describe('a sub-make that make -j3 runs through dsh', {
  tags: ['openssh-server', 'openssh-client', 'make'],
}, () => {
  const directory = createTemporaryDirectory();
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
    { host: 'h1', where: 'locally, sharing the job server', isSame: true },
    { host: 'h2', where: 'remotely, with its own job server', isSame: false },
  ])('runs recipes concurrently $where', async ({ host, isSame }) => {
    // timeout(1) kills the whole process group, whereas the deadline of runCommand would kill only
    // the outer make.
    const argv = ['timeout', '100', 'make', '-j3', `HOST=${host}`];
    const result = await lab.runFrom('h1', argv, { directory, timeoutMs: 200_000 });
    expect(result).toMatchObject({ status: 0, stdout: 'met\n', stderr: '' });
    expect(read('outer')).toMatch(/^jobserver-auth=/);
    expect(read('inner') === read('outer')).toBe(isSame);
  });
});
