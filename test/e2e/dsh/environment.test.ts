/** Tests that the caller's environment variables arrive, however a command reaches its node. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { shellQuote } from '../../../tools/lab/configuration.ts';
import { batchTags, useBatchLab } from '../../fixtures/batch-lab.ts';
import { documentedSessionVariables } from '../../fixtures/session-variables.ts';

const userNames = readFileSync(`${import.meta.dirname}/variable-names.txt`, 'utf8')
  .replaceAll(/^#.*/gm, '')
  .match(/\S+/g)!;
// The lab needs the real values of dsh's own variables.
const sessionNames = documentedSessionVariables.filter((name) => !name.startsWith('DSH_'));
const assign = (name: string): string => `${name}=/caller's ${name}="é"`;
const env = ['env', ...[...userNames, ...sessionNames].map(assign)].map(shellQuote).join(' ');

// These scripts are in Perl, because shells change the environment. The loop makes the recipe worth
// distributing.
const prepare = String.raw`cat >dump <<'END'
#!/usr/bin/perl
$sum += $_ for 1 .. 5e6; exit if qx(uname -n) eq "h1\n";
open STDOUT, ">part$ARGV[0]"; system "env"; rename "part$ARGV[0]", "result";
END
chmod +x dump; printf 'all: 1 2 3 4 5 6\n1 2 3 4 5 6: ; @./dump $@\n' >Makefile
printf '#!/usr/bin/perl\nexec qw(sbatch -W -w h3 dump)' >outer`;

describe('environment variables', { tags: [...batchTags, 'make', 'perl'] }, () => {
  const { sh } = useBatchLab();

  test.for([
    ['a remote command', 'dsh -H h2 ./dump'],
    ['a nested command', 'dsh -H h2 dsh -H h3 ./dump'],
    ["a command on the node's filesystem", 'dsh -H h2 --node-system ./dump'],
    ['a detached job', 'dsh --detach -H h2 ./dump | xargs dshctl wait'],
    ['an array task', 'dsh --detach --array 1 -H h2 ./dump | xargs dshctl wait'],
    ['a recipe', 'dsh-make -j6 --dsh-exclude=h1'],
    // Slurm sets HOSTNAME itself.
    ['a job step', 'srun -w h2 ./dump', 'HOSTNAME'],
    ['a batch job', 'sbatch -W -w h2 dump', 'HOSTNAME'],
    // The visible GPUs are a part of the outer job's allocation.
    ['a nested batch job', 'sbatch -W -w h2 outer', 'HOSTNAME', 'CUDA_VISIBLE_DEVICES'],
  ])('reach %s, except for those of the session', async ([, command, ...omitted]) => {
    const { stdout, stderr } = await sh(`${prepare}\n{ ${env} ${command}; } >&2; cat result`);
    const received = stdout.split('\n').filter((entry) => entry.includes("/caller's"));
    const expected = userNames.filter((name) => !omitted.includes(name)).map(assign);
    expect(received.sort(), stderr).toEqual(expected.sort());
  });

  test('HOST selects the directory that a remote command deletes', async () => {
    const script = `mkdir -p out/{arm,x86}; HOST=arm dsh -H h2 sh -c 'rm -rf out/$HOST'; ls out`;
    expect(await sh(script)).toMatchObject({ stdout: 'x86\n', stderr: '' });
  });

  test('a nested batch job has no more Slurm variables than any other', async () => {
    const { stdout, stderr } =
      await sh(`echo 'env | grep -oE "^(SLURM|.*_DEVICES)\\w*" | sort' >list
      sbatch -W -o plain --wrap 'sh list' >&2
      sbatch -W -a 3 -n 1 -c 2 --mem 10M --gpus 1 --wrap "srun sbatch -W -o nested --wrap 'sh list'" >&2
      diff plain nested && grep -x SLURM_JOB_ID nested`);
    expect(stdout, stderr).toBe('SLURM_JOB_ID\n');
  });
});
