/** Runs programs and job scripts that were written for Slurm against dsh's Slurm commands. */
import { describe, test } from 'vitest';
import { batchTags, useBatchLab } from '../../fixtures/batch-lab.ts';

const index = '$SLURM_ARRAY_TASK_ID';

/**
 * Job scripts modeled on public ones, with smaller sizes. Each entry has the source, the
 * directives, the script body, and the expected `FILE:LINE` pairs.
 */
const publicScripts = [
  [
    'Princeton',
    [
      '--job-name=array-job  # short',
      '--output=slurm-%A.%a.out',
      '--error=slurm-%A.%a.err',
      '--nodes=1',
      '--ntasks=1',
      '--mem-per-cpu=20M',
      '--array=0',
      '--time=02:59:00',
      '--mail-type=all',
      '--mail-user=ann',
    ],
    `echo ${index}; echo e >&2`,
    'slurm-1.0.err:e slurm-1.0.out:0',
  ],
  [
    'Brown',
    [
      '--job-name=rna',
      '--partition=condo',
      '--exclude=h[1-2]',
      '--gres=gpu:2',
      '--cpus-per-task=2',
      '--mem=19M',
      '--output=logs/%x_%A_%a.out',
      '--array=0-1%6',
    ],
    'echo $CUDA_VISIBLE_DEVICES',
    'logs/rna_1_0.out:0,1 logs/rna_1_1.out:0,1',
  ],
  [
    'mdraw/nseg',
    ['--ntasks=1', '--gres=gpu:1', '--mem=50M', '--cpus-per-task=3', '--time=7-0', '--array=2-3'],
    `srun echo ${index} >>~/log`,
    'log:2 log:3',
  ],
  [
    'DJNing/See_beyond_seeing',
    [
      '-N 1 -n 1 --mem=16',
      '--time 08:00:00',
      '--gres=gpu:1',
      '--partition=PGR',
      '--output=%u/%A_%a',
      '--error=%u/%A_%a',
    ],
    'echo o; echo e >&2',
    'root/1_4294967294:e root/1_4294967294:o',
  ],
  [
    'MaherDissem/CI-Failing-Builds-Detection',
    [
      '--time=48:0:00',
      '--nodes=1 # one',
      '--gres=gpu:1',
      '--mem=80M',
      '--array=0-1',
      '--output=./o/%A_%a',
    ],
    `echo ${index}/$SLURM_ARRAY_JOB_ID`,
    'o/1_0:0/1 o/1_1:1/1',
  ],
] as const;

const snakefile = `rule all:
    input: "a.txt", "b.txt"
rule word:
    output: "{word}.txt"
    resources: mem_mb=100, runtime=5
    shell: "[ {wildcards.word} = a ] && echo step $SLURM_STEP_ID >{output}"`;

describe('Slurm clients', { tags: [...batchTags, 'snakemake'] }, () => {
  const { sh } = useBatchLab();
  const write = (file: string, text: string): string => `cat >${file} <<'END'\n${text}\nEND\n`;

  // Debian does not package Nextflow, so this test replays the commands of its SlurmExecutor.
  test.concurrent("Nextflow's commands work, including for a job that reaches its time limit", async ({
    expect,
  }) => {
    const directives = [
      '-J nf-a_(1)',
      '-o .command.log',
      '--no-requeue',
      '--signal B:USR2@30',
      '-c 2',
      '-t 00:01:00',
      '--mem 64M',
      '-p long',
    ];
    const script = toScript(directives, `trap 'echo warned' USR2; sleep 200 & wait; wait`);
    const { stdout } = await sh(`${write('.command.run', script)}
      sbatch .command.run; sbatch <.command.run -o other; await '[ -e other ]'; scancel 2; wait_job 1
      squeue --noheader -o '%i %t' -t all -p long -u root; cat .command.log`);
    expect(stdout).toMatch(
      /^Submitted batch job 1\n.* 2\n1 TO\n2 CA\nwarned\n.* DUE TO TIME LIMIT \*\*\*\n$/,
    );
  });

  test.concurrent('Snakemake detects which of its jobs succeed', async ({ expect }) => {
    const { stdout, stderr } = await sh(
      `${write('Snakefile', snakefile)} snakemake --slurm -k -j2 >&2; echo $?; cat *.txt`,
    );
    expect(stdout, stderr).toBe('1\nstep 0\n');
    expect(stderr).toMatch(/SLURM status is: 'FAILED'/);
    expect(stderr).toContain('1 of 3 steps');
  });

  test.concurrent.for(publicScripts)(
    'a job script modeled on one from %s writes the expected files',
    async ([, directives, body, lines], { expect }) => {
      const { stdout, stderr } = await sh(
        `${write('.job', toScript(directives, body))} sbatch -QW .job && grep -rH . * | sort | xargs`,
      );
      expect(stdout, stderr).toBe(`${lines}\n`);
    },
  );
});

function toScript(directives: readonly string[], body: string): string {
  return ['#!/bin/bash', ...directives.map((each) => `#SBATCH ${each}`), body].join('\n');
}
