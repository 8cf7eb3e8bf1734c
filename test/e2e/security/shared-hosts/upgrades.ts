/** Tests that new commands get the installed version, while running jobs finish on theirs. */
import { beforeEach, expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

const OWN = 'PATH=~/.local/bin:$PATH';
/** Prepares ~/new, a build that protects one more file. */
const buildNewVersion = `echo canary >.new-secret; cp -RL .local/lib/dsh new
  grep -rlF ' .vault-token' new/dist | xargs sed -i 's/ \\.vault-token/& .new-secret/'
  printf 0123456789ab >new/dist/digest`;
const readSecret = 'dsh -q -H h2 cat .new-secret 2>/dev/null || echo refused';
/** Submits a job that runs until ~/go exists, and one that waits for it. */
const submitJobs = `dsh --detach -H h2 --sh 'touch begun; until [ -e go ]; do sleep 0.1; done; cat .new-secret'
  dsh --detach -H h2 --after 1 echo pending; wait_for test -e begun`;
/** A command's parent is its supervisor, whose parent is the runner. */
const printRunnerPid = `dsh -q -H h2 sh -c 'cut -d" " -f4 /proc/$PPID/stat'`;

/** Defines the tests. */
export default function testUpgrades(hosts: BareHosts): void {
  beforeEach(() => hosts.fresh.install('h1', 'anna'));

  test('the first command after an upgrade gets the new policy, and jobs finish', async () => {
    await hosts.check(`${OWN}; dshctl up h2; ${buildNewVersion}; ${submitJobs}`);
    expect(await hosts.check(`${OWN}; ${readSecret}`)).toBe('canary');
    const upgrade = `${OWN}; new/packaging/install >/dev/null; ${readSecret}`;
    expect(await hosts.check(upgrade)).toBe('refused');
    const runner = await hosts.check(`${OWN}; dshctl up >/dev/null; ${printRunnerPid}`);
    expect(await hosts.sudo('h2', `readlink /proc/${runner}/exe`)).toContain('/dsh-0123456789ab/');
    await hosts.check(`${OWN}; touch go; dshctl wait 2`);
    expect(await hosts.check(`${OWN}; dshctl logs 2`)).toBe('pending');
    // The old agent exits after its last job.
    await hosts.check(`wait_for eval '[ $(pgrep -cxu anna dsh-agent -r R,S,D) = 1 ]'`);
  });

  test('the version that was installed last serves old clients too, and a rollback counts', async () => {
    const output = await hosts.check(`${OWN}; cp -RL .local/lib/dsh old; ${buildNewVersion}
      old_client=$(realpath .local/bin/dsh); ${readSecret}
      new/packaging/install >/dev/null; ${readSecret}; $old_client${readSecret.slice(3)}
      old/packaging/install >/dev/null; ${readSecret}`);
    expect(output).toBe('canary\nrefused\nrefused\ncanary');
  });

  test.for(['dsh --detach true >/dev/null', 'dshctl jobs >/dev/null'])(
    'services whose programs are deleted give way to an older installation after %s',
    async (command) => {
      await hosts.check(`${OWN}; dshctl up h2; ${buildNewVersion}; sed -i 's/ .new-secret//' new/dist/chunks/*.cjs
        PATH=~/new/bin:$PATH; ${submitJobs}; rm -r new`);
      const output = await hosts.check(`${OWN}; ${command}; dsh -H h2 hostname; touch go
        wait_for grep -rqs pending /var/tmp/dsh-$UID/jobs/logs/2; dshctl logs 1`);
      expect(output).toBe('h2\ncanary');
    },
  );

  test('nothing keeps running for a job store that was moved aside', async () => {
    const output = await hosts.check(`${OWN}; dshctl up h2 >/dev/null; touch .new-secret
      { ${submitJobs}; pgrep -fu anna '^dsh-job '; } >/dev/null; mv /var/tmp/dsh-$UID/jobs{,.damaged}
      wait_for eval '! pgrep -fu anna job-servic[e].cjs >/dev/null'; touch go
      wait_for eval '! pgrep -fu anna "^dsh-job " >/dev/null'
      dshctl logs -f $(dsh --detach echo fresh)`);
    expect(output).toBe('fresh');
  });
}
