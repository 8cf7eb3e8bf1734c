/** Installs dsh on a host with uutils instead of GNU coreutils, copies projects there, and removes it. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { parseLabels } from '../../fixtures/labels.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { copyUutils, listUutils } from '../../fixtures/uutils.ts';

const SYNC = 'dsh -q --sync -H kepler';

describe('a host with uutils', { tags: [...syncTags, 'uutils-root'] }, () => {
  const { run, sudo, getHosts } = useSyncHosts(['kepler']);

  async function check(script: string, expected: Record<string, unknown>): Promise<void> {
    const { stdout, stderr } = await run(script);
    expect(parseLabels(stdout), stderr).toEqual(expected);
  }

  beforeAll(async () => {
    const { shared, addNodeJs } = getHosts();
    await addNodeJs();
    copyUutils(shared);
    mkdirSync(`${shared}/bin`);
    for (const [name, script] of listUutils(shared)) {
      writeFileSync(`${shared}/bin/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
    await sudo('kepler', `cp ${shared}/bin/* /usr/local/bin`);
  });

  test('builds each edit, although the local build is only a moment older', () =>
    check(
      String.raw`label version ${SYNC} touch --version; printf 'out: in\n\tcp in out\n' >Makefile
      label built; for at in 1 2 3 4 5; do
        echo old >in; make -s; sleep 0.05; echo $at >in; ${SYNC} --sh 'make -s; cat out'
      done`,
      { version: expect.stringContaining('uutils'), built: '1 2 3 4 5' },
    ));

  test('keeps a workspace in which a process works', () =>
    check(
      `path=$(${SYNC} pwd); pid=$(ssh kepler "cd $path; sleep 600 &>/dev/null & echo \\$!")
      dshctl clean kepler:.; label busyStatus echo $?; label kept ssh kepler ls $path
      ssh kepler "kill $pid; while [ -e /proc/$pid/cwd ]; do sleep 0.1; done"
      dshctl clean kepler:. >&2; label idleStatus echo $?`,
      { busyStatus: '1', kept: 'main.sh', idleStatus: '0' },
    ));

  test('becomes a node, runs a job, and is cleaned up', () =>
    check(
      `dshctl up --submit-only kepler >&2; job=$(dsh -q --detach=kepler hostname)
      label host dshctl logs -f $job; dshctl uninstall >&2; label status echo $?
      label programs ssh kepler 'ls -d .local/lib/dsh* 2>&- | wc -l'`,
      { host: 'kepler', status: '0', programs: '0' },
    ));
});
