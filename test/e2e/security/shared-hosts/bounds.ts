/** Tests what the job store and the agent keep over time. */
import { expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** The service cleans up before it exits. */
const waitForCleanup = 'store=/var/tmp/dsh-$UID/jobs; wait_for test ! -e $store/service.sock';
const countServers = '$(pgrep -cfu anna "dsh-files serv[e]")';

/** Defines the tests. */
export default function testBounds(hosts: BareHosts): void {
  test('logs stay however large they are, but an expired job leaves no environment', async () => {
    // Sparse files stand for the large logs.
    const grow = `log=/var/tmp/dsh-$(id -u)/jobs/logs/$DSH_JOB_ID/0; echo
      until [ -s $log ]; do sleep 0.05; done; truncate -s 2G $log`;
    await hosts.check(`dshctl up; dshctl wait $(TOKEN=canary-7c1f dsh --detach echo accuracy=0.97)
      for _ in 1 2 3; do dshctl wait $(dsh --detach --sh '${grow}'); done`);
    expect(await hosts.check(`${waitForCleanup}; ls $store/logs | xargs`)).toBe('1 2 3 4');
    const search = 'cat $store/jobs.db* | grep -ac canary-7c1f || :';
    expect(await hosts.check(`${waitForCleanup}; ${search}`)).not.toBe('0');
    const output = await hosts.check(`${waitForCleanup}
      sqlite3 $store/jobs.db "UPDATE tasks SET finished_ms = 5, record = json_set(record, '$.finishedMs', 5)"
      dshctl jobs >/dev/null; ${waitForCleanup}; ${search}`);
    expect(output).toBe('0');
  });

  test('idle file servers are retired, but none that a command or its daemon uses', async () => {
    const waiter = (name: string) =>
      `sh -c 'touch ${name}-began; until [ -e go ]; do sleep 0.1; done; echo ${name} >${name}'`;
    await hosts.sudo('h2', 'mkdir -p /scratch/{a,b,run{1..12}}');
    const output = await hosts.check(`dsh -q -H h2 true
      dsh -q -H h2 --node-dir /scratch/a ${waiter('command')} &
      dsh -q -H h2 --node-dir /scratch/b sh -c "setsid -f ${waiter('daemon')} <&- >&- 2>&-"
      wait_for test -e command-began -a -e daemon-began
      for i in $(seq 12); do dsh -q -H h2 --node-dir /scratch/run$i true; done
      wait_for eval '[ ${countServers} = 6 ]'
      touch go; wait $!; wait_for test -s daemon; cat command daemon
      wait_for eval '[ ${countServers} = 4 ]'
      dsh -q -H h2 --node-dir /scratch/run1 hostname`);
    expect(output).toBe('command\ndaemon\nh2');
    const countMounts = '$(ps -o mntns= $(pgrep -f "dsh-files moun[t]") | sort -u | wc -l)';
    await hosts.sudo('h2', `wait_for eval '[ ${countMounts} = 4 ]'`);
  });
}
