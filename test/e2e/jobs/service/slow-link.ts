/** Checks a batch job's channel to the job service on a slow link with an outage. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test('a nested sbatch survives an outage in which the service dies', async () => {
    await lab.host('h2').setLink('vpn');
    await lab.check(`submit -w h2 -o outer --wrap 'sbatch -QHW -w h1 --wrap "exit 4"; echo $?'
      wait_for scontrol show job 2`);
    const bystander = lab.run(
      `dsh -q -H h2 sh -c 'touch started; until [ -e go ]; do sleep 0.2; done'`,
    );
    await lab.waitForFile('started');
    await lab.host('h2').cut();
    await lab.check(`wait_for sh -c 'squeue | grep Disconnected'`);
    await lab.kill('service');
    expect(await lab.run('scontrol release 2; dshctl wait 2')).toMatchObject({ status: 4 });
    await lab.host('h2').mend();
    expect(await lab.check('dshctl wait 1; touch go; cat outer; sacct -nPo jobid')).toBe('4\n1\n2');
    expect(await bystander).toMatchObject({ status: 0, stderr: '' });
  });
}
