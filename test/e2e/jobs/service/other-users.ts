/** Checks that ben can neither read, change nor plant a job of anna. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

const STORE = '/var/tmp/dsh-1000/jobs';
const connect = (path: string) => `node -e 'net.connect(process.argv[1], process.exit)' ${path}`;

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  async function expectDenied(host: string, attacks: readonly string[]): Promise<void> {
    for (const attack of attacks) {
      const { stderr } = await lab.run(attack, { host, user: 'ben' });
      expect(stderr, attack).toMatch(/Permission denied|not permitted|EACCES/);
    }
  }

  test('the store, the processes and the batch directory are private, even with umask 0', async () => {
    await lab.check(`umask 0; export TOKEN=hunter2; dshctl wait $(detach -H h1 printenv TOKEN)
      submit -w h2 --wrap 'dirname $0 >directory; sleep 600 # hunter2'`);
    const batch = (await lab.waitForFile('directory', '\n')).trim();
    const [service, supervisor] = (
      await lab.check(`pgrep -f 'job-service[.]cjs$'; pgrep -of '^dsh-job 2'`)
    ).split('\n');
    await lab.check(`test -s $store/jobs.db -a -s $store/logs/1/0 -a -S $store/service.sock`);
    await expectDenied('h1', [
      ...['jobs.db', 'jobs.db-wal', 'logs/1/0'].flatMap((name) => [
        `cat ${STORE}/${name}`,
        `echo >>${STORE}/${name}`,
      ]),
      `mkdir ${STORE}-planted`,
      connect(`${STORE}/service.sock`),
      `cat /proc/${service}/cwd/jobs.db`,
      `ls /proc/${supervisor}/fd`,
      `kill ${supervisor}`,
    ]);
    await lab.check(`test -s ${batch}/script -a -S ${batch}/socket`, { host: 'h2' });
    await expectDenied('h2', [
      `cat ${batch}/script`,
      `echo >>${batch}/script`,
      connect(`${batch}/socket`),
      'mv /tmp/dsh-1000 /tmp/stolen',
    ]);
    for (const host of ['h1', 'h2']) {
      expect(await lab.check('ps axeww', { host, user: 'ben' })).not.toContain('hunter2');
    }
    expect(await lab.run('dsh -H h2 cat $store/jobs.db')).toMatchObject({ status: 1, stdout: '' });
    expect(await lab.check('squeue -ho "%i %T"')).toBe('2 RUNNING');
  });

  test.for(['cp -a', 'ln -s'])('a store that was planted with %s is refused', async (plant) => {
    await lab.check(`submit --hold --wrap 'touch ran'`);
    await lab.kill('service');
    await lab.check(
      `cp -a /var/tmp/dsh-1000 bait; chown -R ben bait; chmod -R 777 bait
      while umount -l /var/tmp/dsh-1000; do :; done; rm -r /var/tmp/dsh-1000`,
      { user: 'root' },
    );
    await lab.check(`${plant} $PWD/bait /var/tmp/dsh-1000`, { user: 'ben' });
    for (const command of [
      'detach true',
      'submit --wrap true',
      'scontrol release 1',
      'dshctl logs 1',
    ]) {
      expect
        .soft((await lab.run(command)).stderr, command)
        .toMatch(/\/var\/tmp\/dsh-1000 .*remove it/);
    }
    await lab.check('rm -r /var/tmp/dsh-1000', { user: 'root' });
    expect(lab.listLeftovers('h1').join()).not.toContain('job-service');
  });
}
