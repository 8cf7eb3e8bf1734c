/** A hostile node and the caller's FUSE and network mounts, each of which a child process serves. */
import { readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type BadNode, readRequest, startBadNode } from '../../../fixtures/malicious-node.ts';
import { fields, names, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeUsual } from '../../program.ts';

const { ESTALE } = constants.errno;
const program = makeUsual('dsh-files');

/** `$3` is the home directory. Each bindfs is killed when its parent, which becomes the server, exits. */
const words = `exec unshare --mount sh -c '
  cd "$3" && mkdir source && echo content >source/file || exit
  for point in .config/gcloud/vault .ssh/vault work/share; do
    mkdir $point
    setpriv --pdeathsig KILL bindfs -f source $point >/dev/null &
    until mountpoint -q $point; do kill -0 $! || exit; sleep 0.05; done
  done
  cd /; exec "$@"' sh`;

describe('a hostile node', { tags: ['root', 'fuse', 'bindfs'] }, () => {
  const folder = createTemporaryFolder();
  let bad: BadNode;

  beforeEach(async () => {
    bad = await startBadNode(program, folder, { words });
  });
  afterEach(async () => {
    bad.node.close();
    await bad.node.ended;
  });

  test('reaches a mount only by a lookup, not by guessing its number', async () => {
    for (let mount = 1n; mount <= 20n; mount += 1n)
      expect(await bad.errorOf(opcodes.lookup, (mount << 40n) + 1n, names('file'))).toBe(ESTALE);
    const file = await bad.find(join(bad.home, 'work/share/file'));
    const { body } = await bad.node.ask(opcodes.read, file, readRequest());
    expect(String(body)).toBe(readFileSync(join(bad.home, 'source/file'), 'utf8'));
  });

  test('does not see a mount in .ssh', async () => {
    const ssh = await bad.find(join(bad.home, '.ssh'));
    expect(await bad.errorOf(opcodes.lookup, ssh, names('vault'))).not.toBe(0);
  });

  test('cannot swap a mount point for a link to a secret', async () => {
    const home = await bad.find(bad.home);
    const rename = Buffer.concat([fields(home), names('work', 'moved')]);
    expect(await bad.errorOf(opcodes.rename, home, rename)).toBe(0);
    const create = Buffer.concat([fields(0o755, 0), names('work')]);
    expect(await bad.errorOf(opcodes.makeDirectory, home, create)).toBe(0);
    const work = await bad.lookUp(home, 'work');
    await bad.node.ask(opcodes.symlink, work, names('share', '../.ssh'));
    expect(readlinkSync(join(bad.home, 'work/share'))).toBe('../.ssh');
    expect(await bad.errorOf(opcodes.lookup, work, names('share'))).toBe(ESTALE);
  });
});
