/** Three hosts with the commands of `dshctl shims slurm`. h2 and h3 have two GPUs. Each counts as having 64 CPUs, so that other tests do not fill it. */
import { mkdtempSync } from 'node:fs';
import { afterAll, beforeAll } from 'vitest';
import type { CommandResult } from '../../lab/command.ts';
import { type NetnsLab, startNetnsLab } from '../../lab/netns.ts';
import { writeIdleGpus } from './scripted-gpus.ts';
import { createTemporaryFolder } from './temporary-folder.ts';

export interface BatchLab {
  lab(): NetnsLab;
  /** Runs bash on h1, in a new directory that is also the home. So each call has a spool of its own. */
  sh(script: string, environment?: Readonly<Record<string, string>>): Promise<CommandResult>;
}

export const batchNeeds = ['root', 'namespaces', 'iproute2', 'openssh-server', 'openssh-client'];

const functions = `submit() { sbatch --parsable "$@"; }
await() { until eval "$1"; do sleep 0.2; done; }
ended() { await "[ -z \\"\\$(squeue -hj $1)\\" ]"; }
outcome() { ended $1; scontrol show job $1 | grep -oE '(JobState|ExitCode)=\\S*' | xargs; }`;

/** Call it within `describe`. */
export function useBatchLab(): BatchLab {
  const folder = createTemporaryFolder();
  let lab: NetnsLab;
  beforeAll(async () => {
    writeIdleGpus(folder, { h1: 0, h2: 2, h3: 2 });
    lab = await startNetnsLab({
      hosts: 3,
      daemonPrograms: (host) => `${folder}/${host}`,
      attributes: () => 'cpus=64',
    });
    await lab.runFrom('h1', ['dshctl', 'shims', 'slurm', '--dir', `${folder}/links`], {
      environment: { XDG_DATA_HOME: folder },
    });
  });
  afterAll(() => lab.close());
  return {
    lab: () => lab,
    sh(script, environment = { DSH_SLURM: '1' }) {
      const directory = mkdtempSync(`${folder}/home-`);
      const text = `export HOME=$PWD USER=root PATH=${folder}/links:$PATH; ${functions}\n${script}`;
      return lab.runFrom('h1', ['bash', '-c', text], {
        directory,
        environment,
        deadlineMs: 220_000,
      });
    },
  };
}
