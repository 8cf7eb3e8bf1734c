/** Runs real projects locally and then hands them over twice, with fetches during and after each run. */
import { cpSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import {
  cloneCondaEnvironment,
  condaPrefix,
} from '../../../tools/provision/conda-environments.mjs';
import { useLaptop } from '../../fixtures/laptop.ts';
import { parseLabels } from '../../fixtures/labels.ts';

/** `fetch JOB` sets `into` to the directory with the results. */
const FUNCTIONS = `commit() { git add -A; git -c user.name=a -c user.email=a@example.org commit -qm first; }
  await_log() { until dshctl logs $1 | grep -q "$2"; do ! dshctl wait --timeout 0.3 $1 2>&- || return; done; }
  fetch() { dshctl fetch $1 >&2; into=$PWD/dsh-results/\${1/:/-}; }\n`;

/** Writes its settings, and then rotates checkpoints. On h2, it pauses after the first one. */
const TRAIN = `import os, pathlib, socket, subprocess, sys, time
import model
rate = sys.argv[1]
commit = subprocess.check_output(['git', 'describe', '--always', '--dirty'], text=True).strip()
pathlib.Path(f'checkpoints/{rate}.settings').write_text(f'{commit} {model.NAME}')
for step in 1, 2, 3:
    pathlib.Path(f'checkpoints/{rate}.step{step}').write_text(rate)
    pathlib.Path(f'checkpoints/{rate}.step{step - 1}').unlink(missing_ok=True)
    print('saved', flush=True)
    while socket.gethostname() == 'h2' and not os.path.exists(f'/tmp/go{rate}'): time.sleep(0.1)`;

describe('the second run', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
  timeout: 900_000,
}, () => {
  const { check, getHosts } = useLaptop(['h1', 'h2']);

  test('of a uv project', { tags: ['conda:uv'] }, async () => {
    cpSync(`${condaPrefix('uv')}/bin/uv`, `${getHosts().shared}/uv`);
    const setup = `${FUNCTIONS} export UV_OFFLINE=1 UV_PYTHON=/usr/bin/python3\n`;
    const commit = await check(`${setup} cp ${getHosts().shared}/uv .local/bin
      uv init -q --package model; cd model; echo 'NAME = "mlp"' >src/model/__init__.py; echo "${TRAIN}" >train.py
      mkdir checkpoints; echo checkpoints/ >>.gitignore; uv -q sync; commit; uv run python train.py 1 >&2
      dshctl uninclude --ignored >&2
      git rev-parse --short HEAD`);

    // First in the order that the refusal advises, and then from a script that activates .venv. A second
    // `uv run` must not count as a change of the environment.
    const output = await check(`${setup} cd model
      finish() { await_log $1 saved; fetch $1; ssh h2 touch /tmp/go$2; dshctl wait $1; fetch $1; }
      dsh --detach=h2 uv run python train.py 2 2>~/refusal || order=$(grep -o 'uv run dsh.*h2' ~/refusal)
      finish $($order python train.py 2) 2
      finish $(dsh --detach=h2 --sh '. .venv/bin/activate; python train.py 3') 3
      job=$($order true); dshctl wait $($order --after $job python -c 'import model')
      dshctl clean >&2; git status -s; for each in . dsh-results/*; do (cd $each/checkpoints; grep . *); done`);
    expect(output.split('\n')).toEqual(
      [1, 2, 3].flatMap((rate) => [`${rate}.settings:${commit} mlp`, `${rate}.step3:${rate}`]),
    );
    expect(
      await check('ls .local/state/dsh/handovers/*/removed/checkpoints/* | xargs -n1 basename'),
    ).toBe('2.step1\n3.step1');
  });

  test('of the reference project with conda', { tags: ['conda:pytorch'] }, async () => {
    const { shared, run } = getHosts();
    cloneCondaEnvironment('pytorch', `${shared}/env`, '/home/anna/env');
    cpSync(`${projectDirectory}/examples/training`, `${shared}/training`, { recursive: true });
    await run('h1', `mv ${shared}/{env,training} ~anna; chown -R anna: ~anna/{env,training}`);
    const setup = `${FUNCTIONS} export CONDA_PREFIX=~/env PATH=~/env/bin:$PATH; cd training\n`;
    await check(`${setup} git init -q; commit; ./run.sh --steps 100 --lr 0.001
      dshctl uninclude checkpoints logs`);

    const directories = ['/home/anna/training'];
    const steps = ['100'];
    for (const rate of ['0.002', '0.003']) {
      const script = `set -e; ${setup} job=$(dsh --detach=h2 --include data ./run.sh --steps 100000000 --lr ${rate})
        await_log $job loss; fetch $job; test -e $into/logs/baseline.db-wal
        dshctl kill $job; dshctl logs -f $job | grep -oP '(?<=saved at step ).*'
        fetch $job; dshctl clean $job >&2; echo $into`;
      const { status, stdout, stderr } = await run('h1', script, {
        user: 'anna',
        timeoutMs: 600_000,
      });
      expect(status, stderr).toBe(0);
      const [step, directory] = stdout.split('\n');
      steps.push(step!);
      directories.push(directory!);
    }

    const inspect = `import sqlite3, torch
state = torch.load('checkpoints/baseline.pt')
rows, = sqlite3.connect('logs/baseline.db').execute('select count(*) from losses').fetchone()
print('[[rate]]', state['optimizer']['param_groups'][0]['lr'], '[[step]]', state['step'], '[[rows]]', rows)
print('[[saves]]', open('logs/train.log').read().count('saved'))`;
    for (const [index, directory] of directories.entries()) {
      const output = await check(`cd ${directory}; ~/env/bin/python -c "${inspect}"`);
      expect(parseLabels(output)).toEqual({
        rate: `0.00${index + 1}`,
        step: steps[index],
        rows: steps[index],
        saves: '1',
      });
    }
  });
});
