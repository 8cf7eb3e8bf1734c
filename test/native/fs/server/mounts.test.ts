/**
 * Tests that a malicious node cannot bypass the export policy through the workers that serve the
 * caller's FUSE and network mounts.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  type MaliciousNode,
  encodeReadRequest,
  startMaliciousNode,
} from '../../../fixtures/malicious-node.ts';
import { encodeStruct, encodeNames, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { ENOTDIR, ESTALE } = constants.errno;
const program = findNativeProgram('dsh-files');

/**
 * Starts the file server with three bindfs mounts. `$3` is the home directory. Each bindfs is a
 * child of the shell that then executes the file server, and is killed when the file server exits.
 */
const serverWrapper = `exec unshare --mount sh -c '
  cd "$3" && mkdir source && echo content >source/file || exit
  for point in .config/gcloud/vault .ssh/vault work/share; do
    mkdir $point
    setpriv --pdeathsig KILL bindfs -f source $point >/dev/null &
    until mountpoint -q $point; do kill -0 $! || exit; sleep 0.05; done
  done
  cd /; exec "$@"' sh`;

describe('a malicious node', { tags: ['root', 'fuse', 'bindfs'] }, () => {
  const tempDirectory = createTemporaryDirectory();
  let attacker: MaliciousNode;

  beforeEach(async () => {
    attacker = await startMaliciousNode(program, tempDirectory, { launcher: serverWrapper });
  });
  afterEach(async () => {
    attacker.node.close();
    await attacker.node.exited;
  });

  test('reaches a mount only through a lookup, not by guessing its FUSE node ID', async () => {
    for (let mount = 1n; mount <= 20n; mount += 1n) {
      expect(await attacker.errnoOf(opcodes.lookup, (mount << 40n) + 2n, encodeNames('file'))).toBe(
        ESTALE,
      );
    }
    const file = await attacker.lookUpPath(join(attacker.home, 'work/share/file'));
    const { body } = await attacker.node.request(opcodes.read, file, encodeReadRequest());
    expect(String(body)).toBe(readFileSync(join(attacker.home, 'source/file'), 'utf8'));
  });

  test('cannot read a file in a mount in .ssh', async () => {
    const file = await attacker.lookUpPath(join(attacker.home, '.ssh/vault/file'));
    expect(await attacker.errnoOf(opcodes.read, file, encodeReadRequest())).toBe(
      constants.errno.EACCES,
    );
  });

  test('cannot replace a mount point with a symlink to a secret', async () => {
    const home = await attacker.lookUpPath(attacker.home);
    const rename = Buffer.concat([encodeStruct(home), encodeNames('work', 'moved')]);
    expect(await attacker.errnoOf(opcodes.rename, home, rename)).toBe(0);
    const create = Buffer.concat([encodeStruct(0o755, 0), encodeNames('work')]);
    expect(await attacker.errnoOf(opcodes.mkdir, home, create)).toBe(0);
    const work = await attacker.lookUp(home, 'work');
    await attacker.node.request(opcodes.symlink, work, encodeNames('share', '../.ssh'));
    expect(readlinkSync(join(attacker.home, 'work/share'))).toBe('../.ssh');
    const share = await attacker.lookUp(work, 'share');
    expect(await attacker.errnoOf(opcodes.lookup, share, encodeNames('id'))).toBe(ENOTDIR);
  });
});
