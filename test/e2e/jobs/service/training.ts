/** Stops and resumes the reference project, `examples/training`, with the real PyTorch. */
import { cpSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { condaPrefix } from '../../../../tools/provision/conda-environments.mjs';
import { attachDirectory } from '../../../../tools/lab/attach-directory.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';

const RUNS = Number(process.env['DSH_TEST_TRAINING_RUNS'] ?? 2);
const PREFIX = condaPrefix('pytorch');

const program = './run.sh --name $node --steps 100000000';
const command = `-H $node ${program}`;
const ready = 'wait_for grep -qs loss logs/train.log';
const ways = {
  kill: `dsh ${command} & ${ready}; kill $!; wait $!`,
  'dshctl kill': `job=$(detach ${command}); ${ready}; dshctl kill $job; dshctl logs -f $job`,
  scancel: `job=$(submit -w $node -o output --wrap "${program}"); ${ready}
    scancel $job; dshctl wait $job; cat output`,
  // On a busy host, the limit can expire before the program has installed its handler.
  '--timeout': `for limit in 10 30 90; do
      dsh --timeout $limit ${command}; ! grep -q -e loss -e saved logs/train.log || break
    done`,
};

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  describe('the reference project', { tags: ['conda:pytorch'], timeout: RUNS * 180_000 }, () => {
    beforeAll(() => {
      attachDirectory(lab.host('h1'), PREFIX, PREFIX);
      cpSync(`${projectDirectory}/examples/training`, `${lab.hosts.shared}/training`, {
        recursive: true,
      });
    });

    for (const node of ['h1', 'h2']) {
      test.for(Object.entries(ways))(`on ${node} saves and resumes after %s`, ([, script]) =>
        stopRepeatedly(lab, node, script),
      );
    }
  });
}

async function stopRepeatedly(lab: ServiceLab, node: string, script: string): Promise<void> {
  const setup = `PATH=${PREFIX}/bin:$PATH node=${node}; rm -f logs/train.log`;
  const train = (steps: number) =>
    lab.check(`${setup}; dsh -H $node ./run.sh --name $node --steps ${steps}`);
  await lab.check(`cp ${lab.hosts.shared}/training/*.{py,sh} .`);
  let step = 1;
  await train(step);
  for (let run = 0; run < RUNS; run += 1) {
    const { stdout, stderr } = await lab.run(`${setup}; ${script}`);
    const log = lab.readFile('logs/train.log')!;
    expect(log, stderr).toMatch(
      new RegExp(`^resumed at step ${step}\n.*saved at step \\d+\n$`, 's'),
    );
    expect(stdout).not.toContain('run finished');
    step = Number(log.split(' ').at(-1));
    expect(await lab.check(`sqlite3 logs/${node}.db 'SELECT count(*) FROM losses'`)).toBe(
      `${step}`,
    );
  }
  expect(await train(step + 1)).toContain(`resumed at step ${step}\n`);
}
