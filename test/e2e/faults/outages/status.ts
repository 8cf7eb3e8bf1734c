/** Checks what a user sees and can do during an outage, including the recipe in the guide. */
import { expect, test } from 'vitest';
import { readDocSection } from '../../../fixtures/doc-section.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** Imports a module and saves checkpoints only after the file `go` has appeared. */
const TRAINING_SCRIPT = `import os, time
while not os.path.exists('go'): time.sleep(0.05)
import decimal, model
os.mkdir('checkpoints')
for epoch in range(3):
    with open(f'checkpoints/{epoch}', 'w') as file: file.write(model.WEIGHTS)
    print('x' * 2 ** 20)
open('done', 'w').close()
`;

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('the documented training run saves checkpoints while the caller sleeps', async () => {
    const [start, fetch] = readDocSection(
      'docs/guide/outages.md',
      'Keep training while your laptop sleeps',
    ).blocks.map((block) => block.replaceAll('kepler', 'h2'));
    await lab.check('cat >train.py; echo "WEIGHTS = \'w\'" >model.py', { input: TRAINING_SCRIPT });
    const job = await lab.check(`ln -s . link; cd link; ${start}echo $job`);

    await lab.suspend('h1');
    lab.killSshSessions('h2');
    await lab.check(`cd ${lab.directory}; touch go; wait_for test -e done`, { host: 'h2' });
    await lab.wake('h1');

    await lab.check('wait_for dsh -H h2 true');
    const printed = await lab.check(`job=${job}; { ${fetch}} | wc -l; cat checkpoints/*`);
    expect(printed).toBe('3\nwww');
  });
}
