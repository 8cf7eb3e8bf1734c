/** Tests `dsh --sync` while another command writes to the workspace through a bind mount. */
import { describe, expect, test } from 'vitest';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

/** Both programs pause with a partial `m`, and complete it after a line of input. */
const DESCRIPTOR_WRITER = 'exec 3>/mnt/m; printf part >&3; echo; read x; printf END >&3';
const MAP_WRITER = `import mmap, os
file = open("/mnt/m", "w+b"); file.truncate(7); memory = mmap.mmap(file.fileno(), 7)
os.closerange(3, 100); memory[:] = b"part___"; print(flush=True); input()
memory[4:] = b"END"; os._exit(0)`;

describe('dsh --sync', { tags: [...syncTags, 'fdinfo-inodes'] }, () => {
  const { run } = useSyncHosts(['server']);

  test.for([
    ['a descriptor', 'sh', DESCRIPTOR_WRITER],
    ['a memory map', 'python3', MAP_WRITER],
  ] as const)('sees a writer with %s', async ([, interpreter, program]) => {
    // The other file has the same base name, and must arrive at once.
    const { stdout, stderr } = await run(`S='dsh --sync -H server'
      mkdir d; echo intact | tee m >d/m; echo '${program}' >writer
      coproc { exec $S unshare -Urm sh -c 'mount --bind . /mnt; echo new >d/m; exec ${interpreter} writer'; }
      pid=$!; read <&"$COPROC"; $S true; label during cat m; label otherFile cat d/m; label status finish; label after cat m`);
    expect(parseLabels(stdout), stderr).toEqual({
      during: 'intact',
      otherFile: 'new',
      status: '0',
      after: 'partEND',
    });
    expect(stderr).toContain('kept the local copy of m, which is being written on server');
  });
});
