/** Checks that the commands on a node that reboots are reported as lost, or rerun. */
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('commands exit with 123 or are rerun, if the reboot removes dsh', () => check('h2', 'h3'));
  test('commands exit with 123 or are rerun, if dsh stays installed', () => check('h3', 'h2'));

  async function check(node: string, other: string): Promise<void> {
    await lab.check(`echo 'hostname >>$1.runs; [ $(hostname) = ${other} ] || sleep 600' >job`);
    await lab.drain(other);
    const plain = lab.run(`dsh -H ${node} sh job plain`);
    const retried = lab.run('dsh -n -x h1 --retry 1 sh job retried');
    const pinned = lab.run(`dsh -n -H ${node} --retry 1 sh job pinned`);
    const detached = await lab.check(`dsh --detach -H ${node} sh job detached`);
    const both = await lab.check('dsh --detach -x h1 --retry 1 sh job both');
    for (const name of ['plain', 'retried', 'pinned', 'detached', 'both']) {
      await lab.waitForFile(`${name}.runs`, node);
    }
    await lab.check(`dshctl resume ${other}`);

    await lab.reboot(node);

    expect(await plain).toMatchObject({ status: 123, stderr: expect.stringContaining(node) });
    expect(await lab.run(`dshctl wait ${detached}`)).toMatchObject({ status: 123 });
    expect(await pinned).toMatchObject({ status: 123, stderr: expect.stringMatching(/not rerun/) });
    expect(await retried).toMatchObject({ status: 0 });
    expect(await lab.run(`dshctl wait ${both}`)).toMatchObject({ status: 0 });
    for (const name of ['plain', 'pinned', 'detached']) {
      expect(lab.readFile(`${name}.runs`)).toBe(`${node}\n`);
    }
    for (const name of ['retried', 'both']) {
      expect(lab.readFile(`${name}.runs`)).toBe(`${node}\n${other}\n`);
    }
  }
}
