/** Tests that changes to the ssh configuration are noticed without a process per command. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createSshConfigCache } from '../../../../src/agent/transport/ssh-config-cache.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const write = (name: string, text: string): void =>
  writeFileSync(`${directory}/${name}`, text, { mode: 0o600 });

test('ssh runs again only after a change', { tags: ['openssh-client', 'user-name'] }, async () => {
  mkdirSync(`${directory}/parts`);
  write('runs', '');
  write('config', `Include ${directory}/parts/*\nMatch exec "echo >>${directory}/runs"\n`);
  const readConfig = createSshConfigCache(() => {});
  const remoteShell = ['ssh', '-F', `${directory}/config`];
  const read = () => readConfig({ destination: 'gpu', remoteShell, environment: process.env });
  for (const text of [
    'hostname one',
    'hostname two',
    'ProxyJump a',
    'ProxyJump a\nHost a\nPort 1',
  ]) {
    write('runs', '');
    for (let count = 0; count < 20; count += 1) await read();
    expect(readFileSync(`${directory}/runs`).length).toBeLessThan(5);
    const before = await read();
    write('parts/gpu', `Host gpu\n${text}\n`);
    await expect.poll(read, { timeout: 30_000 }).not.toBe(before);
  }
});
