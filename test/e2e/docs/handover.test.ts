/** Runs the examples of the handover guide, on hosts without a shared filesystem. */
import { describe, expect, test } from 'vitest';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { scenarioLabTags } from '../../fixtures/scenario-lab.ts';
import { idleNvidiaSmi } from '../../fixtures/scripted-gpus.ts';

/** It imports the model only when the laptop is gone. */
const train = `import os, pathlib, time
while not os.path.exists('/home/anna/go'): time.sleep(0.1)
import model
index, gpu = os.environ['DSH_ARRAY_INDEX'], os.environ['CUDA_VISIBLE_DEVICES']
pathlib.Path(f'result{index}').write_text(f'{model.RATE * int(index)} on GPU {gpu};')`;

const serverSetup = `cd /usr/local/bin
  printf '#!/bin/sh\\n%s\\n' "$(cat)" >nvidia-smi; chmod 755 nvidia-smi`;

describe('the handover guide', { tags: [...scenarioLabTags, 'nftables'] }, () => {
  const { check, getHosts } = useLaptop(['newton', 'kepler'], (hosts) =>
    hosts.run('kepler', serverSetup, { input: idleNvidiaSmi() }),
  );

  test('a sweep runs the submitted code while the laptop is away', async () => {
    const { blocks } = readDocSection(
      'docs/guide/handover.md',
      'Submit a job, and close the laptop',
    );
    const example = blocks[0]!.replace('1-40', '1-3').replaceAll('kepler:41', 'kepler:1');
    const [submit, collect] = example.split(/^# Edit the code.*$/m);
    await check(`python3 -m venv --without-pip env; . env/bin/activate; git init -q sweep; cd sweep
      echo "${train}" >train.py; echo 'RATE = 10' >model.py
      ${submit}
      echo 'RATE = 99' >model.py`);

    const laptop = getHosts().lab.host('newton');
    await laptop.cut();
    await check('touch go; /var/tmp/dsh-$UID/bin/dshctl wait 1', 'kepler');
    await laptop.mend();

    await check(`cd sweep\n${collect}`);
    expect(await check('cat sweep/dsh-results/kepler-1/result* sweep/model.py')).toBe(
      '10 on GPU 0;20 on GPU 0;30 on GPU 0;RATE = 99',
    );
  });

  test('an evaluation sees the model that it has waited for', async () => {
    const [example] = readDocSection('docs/guide/handover.md', 'Chain jobs').blocks;
    const script = `git init -q chain; cd chain; echo data >.gitignore; echo new >data; echo old >model
      echo 'import shutil, time; time.sleep(1); shutil.copy("data", "model")' >train.py
      echo 'import shutil; shutil.copy("model", "score")' >evaluate.py
      { ${example} } >&2; cat dsh-results/\${train/:/-}/{model,score} model`;
    expect(await check(script)).toBe('new\nnew\nold');
  });
});
