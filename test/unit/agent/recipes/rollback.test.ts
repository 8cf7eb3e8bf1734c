/** Tests a race of the rollback. `test/native/fs/server/journal.test.ts` covers the rest. */
import { closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findFileUsers } from '../../../../src/agent/recipes/local-processes.ts';
import { rollBack } from '../../../../src/agent/recipes/rollback.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const path = `${createTemporaryDirectory()}/lock`;

test('reports a lock file that is opened just before its removal', async () => {
  writeFileSync(path, '');
  const { dev: device, ino: inode, ctimeNs } = statSync(path, { bigint: true });
  const type = { isDirectory: false, isRenamedDirectory: false };
  const created = [{ path, ...type, device, inode, ctimeNs, sizeBytes: 0n }];
  let descriptor: number | undefined;
  const rollback = rollBack({ created, backups: [] }, async () => {
    const users = await findFileUsers(0);
    descriptor ??= openSync(path, 'r');
    return users;
  });
  await expect(rollback).rejects.toThrow(/another process opened \S+lock while dsh removed it/);
  closeSync(descriptor!);
});
