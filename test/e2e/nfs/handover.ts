/** Tests `dsh --detach=NODE` with a project and data on NFS. */
import { expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';

/** Defines the tests. */
export function testHandover(hosts: Hosts): void {
  test('copies the project, and uses shared data in place', async () => {
    // The hosts have the real home directory of root, which must stay unchanged.
    for (const host of ['h1', 'h2']) {
      await hosts.lab().runFrom(host, ['mount', '--mkdir', '-t', 'tmpfs', 'none', '/root/.local']);
    }
    const script = `set -e; data=$PWD/data; mkdir project; cd project; echo old | tee code >$data
      job=$(dsh -qn --detach=h2 -H h2 --sh 'until grep -q new $1; do sleep 1; done; cat $1 $2 >out' $data $PWD/code)
      echo new >code; echo new >$data; dshctl wait $job; ls; dshctl fetch $job; cat out`;
    expect(await hosts.read(script)).toBe('code\nout\nnew\nold');
  });
}
