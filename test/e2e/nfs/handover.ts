/** Tests `dsh --detach=NODE` with a project and data on NFS. */
import { mkdirSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';

/** Defines the tests. */
export function testHandover(hosts: Hosts): void {
  // The hosts have the real home directory of root, which must stay unchanged. A handover would
  // refuse a tmpfs in its place.
  beforeAll(async () => {
    const lab = hosts.lab();
    for (const host of ['h1', 'h2']) {
      const directory = `${lab.host(host).directory}/local`;
      mkdirSync(directory);
      await lab.runFrom(host, ['mount', '--mkdir', '--bind', directory, '/root/.local']);
    }
  });

  test('copies the project, and uses shared data in place', async () => {
    const script = `set -e; data=$PWD/data; mkdir project; cd project; echo old | tee code >$data
      job=$(dsh -qn --detach=h2 -H h2 --sh 'until grep -q new $1; do sleep 1; done; cat $1 $2 >out' $data $PWD/code)
      echo new >code; echo new >$data; dshctl wait $job; ls; dshctl fetch $job >/dev/null; cat dsh-results/*/out`;
    expect(await hosts.read(script)).toBe('code\nnew\nold');
  });

  test('recognizes a shared directory that keeps changing', async () => {
    const script = `set -e; data=$PWD/data; mkdir data project; cd project
      until [ -e stop ]; do touch $data; sleep 0.01; done & trap 'touch stop; wait' EXIT
      job=$(dsh -qn --detach=h2 -H h2 touch $data/out $data); dshctl wait $job; ls $data`;
    expect(await hosts.read(script)).toBe('out');
  });

  test("does not take the node's copy for shared, although it has the same time", async () => {
    const { status, stdout, stderr } =
      await hosts.run(`data=$PWD/data; mkdir data project; cd project
      touch -d @0 $data; $DSH_RSH h2 "mount -t tmpfs none $data; touch -d @0 $data"
      dsh -qn --detach=h2 ls $data; status=$?; $DSH_RSH h2 umount $data; exit $status`);
    expect({ status, stdout }, stderr).toEqual({ status: 125, stdout: '' });
    expect(stderr).toContain('h2 does not share that path');
  });
}
