/** Compares dsh's sbatch with a real Slurm: its options, its directives, and a job's environment. */
import { beforeAll, describe, test } from 'vitest';
import { startSlurm } from '../../../tools/lab/slurm.ts';
import { batchTags, useBatchLab } from '../../fixtures/batch-lab.ts';

/** Requests that both must accept, and read alike. Each is a line of options. */
const accepted = String.raw`
  -c2 ; -n3 ; -n2 -c2 ; --ntasks-per-node=2 ; -N1 ; -N1-2 ; -t 5 ; -t 1:30 ; -t 1-2 ; -t 1-2:3:4
  --mem=2G ; --mem=300 ; -c2 --mem-per-cpu=100M ; -G1 --mem-per-gpu=1G ; --gres=gpu:2 ; -G2 ; --gpus-per-node=1
  -n2 --gpus-per-task=1 ; -G2 --ntasks-per-gpu=2 ; -n4 --ntasks-per-gpu=2 ; -G2 --gpus-per-task=1 ; -J 'a b' ; --job=x ; -o a%x -e b ; -D /tmp ; -w h2 ; -x h2
  --cores-per-socket=1 ; --sockets-per-node=1 ; --ntasks-per-socket=1 ; --threads-per-core=1 ; --switches=1
  --contiguous ; --spread-job ; --use-min-nodes ; -B 1:1:1 ; --hint=nomultithread ; -m block ; -t 9 --time-min=5
  -p all ; -A x ; --wckey=x ; --comment=x ; --mail-type=NONE ; --nice=0 ; --gres=none ; --exclusive=user --no-requeue`;

/** Requests that dsh may refuse or warn of, and must refuse if Slurm does. */
const others = String.raw`
  --mem=0 ; --tmp=0 ; --nice=5 ; --priority=5 ; --mail-type=END ; --get-user-env ; -O -n4 ; --propagate=NONE
  -N2 ; -n2 --ntasks-per-node=1 ; --deadline=now+1hour ; --export-file=/dev/null ; --uid=0 ; -F /dev/null
  --mem=1G --mem-per-cpu=1G ; -G1 --mem=1G --mem-per-gpu=1G ; -G1 -c2 --cpus-per-gpu=2 ; -w h2 -x h2
  -G1 --ntasks-per-gpu=1 --gpus-per-task=1 ; -G2 --ntasks-per-gpu=1 -n1 ; --gpus-per-task=1 ; --cpus-per-gpu=2
  --mem-per-gpu=1G ; --ntasks-per-gpu=2 ; -t 5 --time-min=9 ; --mem=x ; --mem=-1 ; --mem=1.5G ; --mem=4GiB ; -c0 ; -cx ; -n0
  -N0 ; -N2-1 ; -t x ; -t 1:2:3:4 ; -t -5 ; --nice=x ; --priority=x ; --hint=x ; -m x ; --mail-type=x ; --tmp=x
  --threads-per-core=x ; --ntasks-per-core=x ; --gres-flags=x ; --wait-all-nodes=2 ; --exclusive=x ; --mem-bind=x
  --open-mode=x ; --signal=x ; --begin=x ; -a x ; -a 3-1 ; -d x ; --gres=x ; --gres=gpu:x:y ; -G x ; --time-min=x
  -w none ; -x none ; --nosuch ; --c=1 ; --parsable=1 ; --switches=x ; -B x ; -G1 --gres=gpu:2 ; --mincpus=x ; --delay-boot=x`;

/** Scripts after their #! line, in the syntax of printf. */
const scripts = String.raw`
  #SBATCH -c 2 # two\n#SBATCH -c3 ; #SBATCH -J "a # b" -t5 ; #SBATCH -J a\\#b ; #SBATCH -J a\\ b ; #SBATCH -J 'a
  #SBATCH\t-c2 ; #SBATCH-c2 ; #SBATCH --job-name = a ; #sbatch -c2 ; # SBATCH -c2 ; \t#SBATCH -c2 ; :\n#SBATCH -c2
  #SBATCH ; #SBATCH hetjob ; #SBATCH -c2 x ; #SBATCH -J a\r ; :\necho 1 >f\r ; #SBATCH -J caf\351 ; #SLURM -c2 ; :\0
  #PBS -l nodes=1:ppn=2 ; #BSUB -n 2 ; #SBATCH -t5\n#PBS -l nodes=1:ppn=2 ; #SBATCH --mem=1G\n#SBATCH --mem-per-cpu=1G
  #SBATCH -J '' ; #SBATCH -J a=b --comment='x y' ; #SBATCH --mem 1G ; #SBATCH -t 5\n\n# c\n#SBATCH -c2`;

/** Variables that stand for options. */
const variables = `SBATCH_MEM_PER_CPU=50 ; SBATCH_GPUS_PER_NODE=2 ; SBATCH_TIMELIMIT=7 ; SBATCH_JOB_NAME=x
  SBATCH_CONSTRAINT=x ; SBATCH_OUTPUT=o ; SBATCH_GRES=gpu:1`;

/** The variables of stock Slurm that a job under dsh lacks, by the reason. */
const missingVariables = {
  'dsh has no controller, topology or launcher':
    /^SLURM_(?:CONF|WORKING_CLUSTER|NODE_ALIASES|TOPOLOGY_ADDR\w*|SRUN_COMM_\w+|STEP_LAUNCHER_PORT)$/,
  'they only pass settings to srun':
    /^SLURM_(?:PRIO_PROCESS|UMASK|MPI_TYPE|DISTRIBUTION)$|^SRUN_DEBUG$/,
  "they are for another vendor's GPUs":
    /^(?:ROCR_VISIBLE_DEVICES|GPU_DEVICE_ORDINAL|ZE_AFFINITY_MASK)$/,
  'dsh has no heterogeneous jobs': /_PACK_GROUP_0$/,
  "a step's PID is not known before it starts": /^step SLURM_TASK_PID$/,
};

/** What a submission has led to. */
interface Reading {
  readonly isAccepted: boolean;
  readonly hasWarning: boolean;
  readonly fields: Readonly<Record<string, string | number | undefined>>;
}

function splitCases(text: string): string[] {
  return text.split(/ ; |\n +/).filter(Boolean);
}

/** Extracts what decides a job's result from the output of `scontrol show job`. */
function parseReading(output: string): Reading {
  const read = (name: string) =>
    new RegExp(`\\b${name}=(.*?)(?: \\w[\\w/:]*=|,|$)`, 'm').exec(output)?.[1]?.trim();
  const [, size = '0', unit] = /\bTRES=.*mem=([\d.]+)(\w?)/.exec(output) ?? [];
  const mebibytes = Number(size) * (unit === 'G' ? 1024 : 1);
  const id = read('JobId');
  const fields = {
    ...Object.fromEntries(
      ['JobName', 'NumCPUs', 'NumTasks', 'TimeLimit'].map((name) => [name, read(name)]),
    ),
    // Slurm's default in this lab is 1 MiB for each CPU.
    mebibytes: mebibytes > Number(read('NumCPUs')) ? mebibytes : 0,
    output: read('StdOut')
      ?.replace(/^\/.*\/home-\w+/, '')
      .replace(`-${id}.`, '-ID.'),
  };
  return { isAccepted: id !== undefined, hasWarning: /^sbatch: warning/m.test(output), fields };
}

describe('with a real Slurm as the oracle', { tags: [...batchTags, 'slurm-wlm'] }, () => {
  const { lab, sh } = useBatchLab();
  let useReal: string;
  beforeAll(async () => {
    useReal = `export PATH=/usr/bin:$PATH SLURM_CONF=${await startSlurm(lab(), ['h2', 'h3'], 2)}`;
  });

  /** Runs each of some commands, which submit one job with `$S`, under both. */
  async function compare(commands: readonly string[]) {
    const script = commands
      .map((each) => `echo @@; if id=$(${each}) 2>&1; then scontrol show job $id; scancel $id; fi`)
      .join('\n');
    const run = async (setup: string): Promise<Reading[]> => {
      const { stdout } = await sh(
        `${setup}; exec 2>&1 </dev/null; S='sbatch --parsable -H'\n${script}`,
      );
      return stdout.split('@@').slice(1).map(parseReading);
    };
    const [ours, theirs] = await Promise.all([run(':'), run(useReal)]);
    return commands.map((command, at) => ({ command, ours: ours[at]!, theirs: theirs[at]! }));
  }

  function listSilentDifferences(results: Awaited<ReturnType<typeof compare>>) {
    return results.filter(({ ours, theirs }) => {
      if (!theirs.isAccepted) return ours.isAccepted;
      const isSame = JSON.stringify(ours.fields) === JSON.stringify(theirs.fields);
      return ours.isAccepted && !ours.hasWarning && !isSame;
    });
  }

  const toSubmission = (options: string): string => `$S ${options} --wrap true`;

  test('ordinary requests are read alike', async ({ expect }) => {
    for (const { command, ours, theirs } of await compare(splitCases(accepted).map(toSubmission))) {
      expect.soft(ours, command).toEqual({ ...theirs, isAccepted: true, hasWarning: false });
    }
  });

  test('no other request differs silently', async ({ expect }) => {
    const results = await compare([
      ...splitCases(others).map(toSubmission),
      ...splitCases(variables).map((each) => `${each} $S --wrap true`),
    ]);
    expect(listSilentDifferences(results)).toEqual([]);
    expect(results.filter(({ theirs }) => !theirs.isAccepted).length).toBeGreaterThan(30);
  });

  test('no directive differs silently', async ({ expect }) => {
    const toCommand = (text: string): string =>
      `printf '#!/bin/sh\\n${text.replaceAll("'", String.raw`'\''`)}\\ntrue\\n' >job; $S job`;
    const results = await compare(splitCases(scripts).map(toCommand));
    expect(listSilentDifferences(results)).toEqual([]);
    expect(results.filter(({ ours }) => ours.isAccepted).length).toBeGreaterThan(8);
  });

  test("dsh knows each option in Slurm's help", async ({ expect }) => {
    const { stdout } =
      await sh(`for option in $(${useReal}; sbatch --help | grep -oP '^ +(-\\w,? +)?\\K--[a-z-]+'); do
      sbatch $option=1 --nosuch 2>&1 | grep -o "unknown option $option"; echo -n .; done`);
    expect(stdout.replace(/unknown option --(?:usage|version)\n/g, '')).toMatch(/^\.{60,}$/);
  });

  test('a job and its steps get the same variables', async ({ expect }) => {
    const script = `unset TMPDIR HOSTNAME; first=$(sbatch --parsable -o /dev/null --wrap true); env -0 | cut -zd= -f1 | tr '\\0' '\\n' >before
      sbatch -QW -A x -q y -d $first -a 1 -n2 -G1 --mem-per-gpu=1G -w h2 -o names --wrap '
        env | cut -d= -f1 | grep -vxFf before; srun -n1 env | cut -d= -f1 | grep -vxFf before | sed "s/^/step /"'; cat names`;
    const [ours, theirs] = await Promise.all([sh(script), sh(`${useReal}; ${script}`)]);
    const hasReason = (name: string): boolean =>
      Object.values(missingVariables).some(
        (each) => each.test(name) || each.test(name.replace('step ', '')),
      );
    const names = new Set(theirs.stdout.split('\n'));
    expect(names, theirs.stderr).toContain('step TMPDIR');
    const missing = names.difference(new Set(ours.stdout.split('\n')));
    expect(
      [...missing].filter((name) => !hasReason(name)),
      ours.stderr,
    ).toEqual([]);
  });
});
