/**
 * Tests dsh's Slurm commands, and compares their output with that of a real Slurm
 * on the same hosts.
 */
import { beforeAll, describe, test } from 'vitest';
import { startSlurm } from '../../../tools/lab/slurm.ts';
import { batchTags, useBatchLab } from '../../fixtures/batch-lab.ts';

const printSlurmEnvironment = `env | grep -E "^SLURM_(NTASKS|NPROCS|NNODES|JOB_NUM_NODES|JOB_NODELIST|CPUS_PER_TASK|TASKS_PER_NODE|PROCID|LOCALID|NODEID|JOB_NAME|ARRAY_TASK_.*|STEP_ID)=" | sort`;

const scripts = {
  'directives, arguments and output files': `printf '%s\\n' '#!/bin/sh' '#SBATCH -J "a b" # c' '##SBATCH -N9' '' '#SBATCH --out=%x-%3t.o -e no' \\
      'echo "$2"; echo e >&2; umask; exit 3' '#SBATCH -N9' >job
    umask 027; sbatch -W -e %u.e job 1 '-2  3' | tr -s 0-9 N; echo \${PIPESTATUS[0]}; head *.[oe]`,
  'environment variables': `sbatch -QW -w h2 -n2 -c2 -a 3-7:2 -o %a --wrap '${printSlurmEnvironment}; srun -n1 ${printSlurmEnvironment}'; cat 5`,
  '--export': `export A=1 B=2; for e in ALL,C=3 A,C=4; do sbatch -QW --export=$e -o o --wrap 'echo $A/$B/$C'; cat o; done`,
  'job outcomes': `for j in $(for end in true 'exit 7' 'kill -9 $$'; do submit --wrap "$end"; done); do outcome $j; done`,
  dependencies: `a=$(submit -H --wrap false); for kind in ok notok any; do all=$all\${all:+,}$(submit -J $kind -d after$kind:$a -o $kind --wrap true); done
    squeue -hj $a -o '%t %r'; scontrol release $a
    await '[ "$(squeue -hj $all -o "%j %r")" = "ok DependencyNeverSatisfied" ]'; ls [a-o]*; scancel -n ok; outcome \${all%%,*}`,
  'an array with a concurrency limit': `j=$(submit -a 0-3%1 --wrap 'mkdir one && echo $SLURM_ARRAY_TASK_ID >>order && sleep 0.3 && rmdir one')
    wait_job $j; cat order; ls | sed s/-$j/-J/`,
  'squeue formats': `j=$(submit -H -p all -J a-long-name -t 1-2 -c2 -a 1-4,9%2 --wrap true); scancel \${j}_2
    { squeue -j $j; squeue -j $j -o 'x%.5j|%12T|%l|%C|%K'; squeue -j $j -O name,state:.9; squeue -hrj $j -o %i; } | sed "s/ *\${j}_/J_/"; scancel $j`,
  // Slurm orders the nodes by their state, which the jobs of the other scripts change.
  sinfo: `sinfo | head -n 1; sinfo -o '%n %a %l' | sort; scontrol show hostnames 'a[08-10,3],b'`,
  signals: `echo 'trap "echo $1 >>got" USR1; touch $1; until [ -e over ]; do sleep 0.1; done' >catch
    j=$(submit --wrap 'srun sh catch step & set script; . ./catch'); await '[ -e step -a -e script ]'
    scancel -s USR1 $j; await '[ -s got ]'; scancel -b -s USR1 $j; await 'grep -q script got'; cat got; scancel $j; outcome $j | cut -d' ' -f1`,
  srun: `echo in | srun -Q -l -n2 -w h3 sh -c 'cat; hostname; exit $((4 + SLURM_PROCID))' 2>/dev/null | sort; echo \${PIPESTATUS[1]}`,
  'srun as a job': `srun -Q -J front -w h2 sh -c 'sbatch -QW -o o --wrap "echo inner"; touch runs; exec sleep 200' 2>/dev/null &
    await '[ -e runs ]'; cat o; squeue -hn front -o '%t %N'; scancel -n front; wait $! || echo canceled`,
  'exported functions': `export name=1 self=2; module() { echo loaded $name $self; }; export -f module; printf '#!/bin/bash\\nmodule; srun bash -c module\\n' | sbatch -QW -o o; cat o`,
  'exclusive steps': `sbatch -QW -n1 -o o --wrap 'for i in 1 2 3; do srun -Q --exclusive -n1 sh -c "mkdir one && sleep 0.3 && rmdir one && echo alone" & done; wait'; grep -c alone o`,
};

describe('compared with a real Slurm', { tags: [...batchTags, 'slurm-wlm'] }, () => {
  const { lab, sh } = useBatchLab();
  let useReal: string;
  beforeAll(async () => {
    useReal = `export PATH=/usr/bin:$PATH SLURM_CONF=${await startSlurm(lab(), ['h1', 'h2', 'h3'])}`;
  });

  test('the order of PATH decides which one runs', async ({ expect }) => {
    expect((await sh(`${useReal}; sinfo -ho %P`)).stdout).toBe('all*\n');
    expect((await sh('sinfo -ho %P')).stdout).toBe('dsh*\n');
  });

  test.concurrent.for(Object.entries(scripts))(
    'the output is the same for %s',
    async ([, script], { expect }) => {
      const [ours, theirs] = await Promise.all([sh(script), sh(`${useReal}; ${script}`)]);
      expect(theirs.stdout, theirs.stderr).not.toBe('');
      expect(ours).toMatchObject({ status: theirs.status, stdout: theirs.stdout, stderr: '' });
    },
  );
});

describe('batch jobs', { tags: batchTags }, () => {
  const { lab, sh } = useBatchLab();

  test.for([
    ['-N2', '--nodes=2: expected 1, because a dsh job runs on one node'],
    ['-c99', '99 CPUs: more than any node has'],
    ['--gres=gpu:h20:1', 'no node has only GPUs of model h20'],
    ['-C fast', 'dsh does not support node features'],
    ['-d afterok:77', 'no such job 77'],
    ['-D /none', 'the directory /none does not exist'],
  ])('sbatch rejects %s with a one-line error', async ([options, reason], { expect }) => {
    const { stdout, stderr } = await sh(`sbatch ${options} --wrap true; echo $?; sacct -n`);
    expect(stderr).toMatch(new RegExp(`^sbatch: error: .*${reason}.*\n$`));
    expect(stdout).toBe('1\n');
  });

  test("a project's Node.js settings reach its commands, but not dsh's tools", async ({
    expect,
  }) => {
    const { stdout, stderr } = await sh(String.raw`set -e
      export NODE_OPTIONS='-r dotenv/config' NODE_DEBUG=esm OPENSSL_CONF=$PWD/ssl
      printf 'nodejs_conf = a\n[a]\nmissing = b\n' >ssl
      echo 'echo $1 $NODE_OPTIONS $NODE_DEBUG $(env | grep HIDDEN)' >show
      { dshctl jobs; dshd --version; dsh-classic --version; dsh --help; echo | dshexec --probe; } >/dev/null
      dsh -H h2 sh show dsh
      dshctl logs -f $(dsh -q --detach sh show detach)
      sbatch -QW -w h2 -o o --wrap 'sh show sbatch; srun sh show step'; cat o
      srun -Q -w h2 sh show srun
      echo 'a: ; @sh show make' | dsh-make -f -`);
    const routes = ['dsh', 'detach', 'sbatch', 'step', 'srun', 'make'];
    expect(stdout, stderr).toBe(routes.map((each) => `${each} -r dotenv/config esm\n`).join(''));
    expect(stderr).not.toMatch(/ESM|OpenSSL/);
  });

  test('have their own TMPDIR, unless the user passes one', async ({ expect }) => {
    const { stdout, stderr } = await sh(`unset TMPDIR; echo data >input; echo code >model
      show='echo $TMPDIR >>seen; srun --export=NONE printenv TMPDIR >>seen'
      sbatch -QW -w h2 -o o --wrap "cp model input \\$TMPDIR; $show; sbatch -QW -o o --wrap '$show'"
      cat input; uniq -c seen | awk '{ print $1 }'; dsh -H h2 ls -d $(cat seen) 2>/dev/null
      TMPDIR=$PWD srun -Q sh -c '[ $TMPDIR = $PWD ] && echo own'`);
    expect(stdout, stderr).toBe('data\n2\n2\nown\n');
  });

  test('give each task its own GPU', async ({ expect }) => {
    const { stdout } = await sh(
      `sbatch -QW -n2 --gpus-per-task=h200:1 -o o --wrap 'srun -l printenv CUDA_VISIBLE_DEVICES'; sort o`,
    );
    expect(stdout).toBe('0: 0\n1: 1\n');
  });

  test('can requeue themselves and leave no process behind', async ({ expect }) => {
    const job =
      'echo run $SLURM_RESTART_COUNT; setsid sleep 7777 & [ "$SLURM_RESTART_COUNT" ] || scontrol requeue $SLURM_JOB_ID';
    const { stdout } = await sh(
      `sbatch -QW -w h1 -o o --wrap '${job}'; echo $?; grep ^run o; pgrep -fx 'sleep 7777'`,
    );
    expect(stdout).toBe('0\nrun\nrun 1\n');
  });

  test('scontrol requeue survives its own SIGTERM at any moment', async ({ expect }) => {
    const { stdout } = await sh(`sbatch -QW -w h1 -o o <<'EOF'
#!/bin/bash
[ "$SLURM_RESTART_COUNT" ] && exit
trap 'while kill $!; do :; done' TERM
scontrol requeue $SLURM_JOB_ID &
while kill -0 $!; do :; done; trap '' TERM; wait $!; echo status $?
EOF
grep status o`);
    expect(stdout).toBe('status 0\n');
  });

  test.for([
    [
      'a task that never reads stdin',
      `seq 300000 | srun -n2 sh -c '[ $SLURM_PROCID = 1 ] || wc -l'`,
      '300000',
    ],
    ['a reader that exits early', 'srun -w h1 -l yes | head -n 1', '0: y'],
    [
      'a job service started by a process that holds GPU locks',
      `exec 100>lock; flock 100; sbatch -Qb now+1hour --wrap true; exec 100>&-; flock lock scancel 1; echo free`,
      'free',
    ],
    [
      'a killed job service',
      `sbatch -Qw h1 --wrap 'until [ -e go ]; do sleep 0.1; done'; sbatch -Qd afterok:1 -o o --wrap 'echo next'
      await '[ -e slurm-1.out ]'; kill_service; touch go; await '[ -s o ]'; cat o`,
      'next',
    ],
    [
      'a killed parent of the script',
      `sbatch -QW -w h1 --wrap 'exec 3>lock; flock 3; until [ $(pgrep -cP $PPID) = 2 ]; do :; done; kill -9 $PPID; sleep 999'; flock lock echo gone`,
      'gone',
    ],
    [
      'a killed parent of a script that has started another process group',
      `sbatch -QW -w h1 --wrap 'exec 3>lock; flock 3; timeout 999 sh -c "touch up; sleep 999" & until [ -e up ]; do :; done; kill -9 $PPID; wait'; flock lock echo gone`,
      'gone',
    ],
    [
      'a SIGINT that a background process ignores',
      `sbatch -Qw h2 --wrap 'exec 3>lock; flock 3; sleep 999 & touch up; wait'; await '[ -e up ]'
      dshctl kill -s INT 1; flock lock echo gone`,
      'gone',
    ],
    [
      'a requeued singleton, by refusing it while its successor is unfinished',
      `sbatch -QW -J z -d singleton --wrap true; sbatch -Q -J z -d singleton --wrap 'sleep 999'
      scontrol requeue 1 2>&1 | grep -o 'could run beside job 2'; scancel 2`,
      'could run beside job 2',
    ],
    [
      'a full home directory',
      `mkdir small; mount -t tmpfs -o size=200k none small; HOME=$PWD/small
      sbatch -Qw h1 --wrap 'exec 3>lock; flock 3; sleep 999'; await '[ -e lock ]'; yes >small/fill
      scancel 1 && flock lock rm small/fill && outcome 1; umount -l small`,
      'JobState=CANCELLED ExitCode=0:15',
    ],
    [
      'a job service that is killed while a job on another node waits for it',
      `sbatch -Qw h2 -o o --wrap 'sbatch -QHW --wrap "exit 4"; echo $?'; await '[ "$(squeue -hj 2)" ]'
      kill_service; scontrol release 2; wait_job 1; cat o; sacct -nPo jobid`,
      '4\n1\n2',
    ],
    [
      'a killed srun',
      `srun -Qw h2 sh -c 'exec 3>lock; flock 3; touch runs; sleep 999' & await '[ -e runs ]'
      kill -9 $!; flock lock true; outcome 1 | cut -d' ' -f1`,
      'JobState=CANCELLED',
    ],
    ['an exported function', scripts['exported functions'], 'loaded 1 2\nloaded 1 2'],
  ])('tolerate %s', async ([, script, line], { expect }) => {
    const { stdout, stderr } = await sh(script!);
    expect(stdout, stderr).toBe(`${line}\n`);
  });

  test('see their CPUs in nproc, and all CPUs of the node with --exclusive', async ({ expect }) => {
    const { stdout, stderr } =
      await sh(`srun -Qc1 nproc; sbatch -QW -c3 -o a --wrap 'nproc; srun -c1 nproc'
      sbatch -Q --exclusive -w h3 -o b --wrap 'nproc; until [ -e go ]; do sleep 0.1; done'; await '[ -s b ]'
      dsh --wait=1 --cpus 1 -H h3 true; echo $?; squeue -ho %C; touch go; wait_job 3; cat a b`);
    expect(stdout, stderr).toBe('1\n125\n64\n3\n1\n64\n');
  });

  test('have one ID, record and output in the Slurm commands and in dshctl', async ({ expect }) => {
    const { stdout, stderr } =
      await sh(`ulimit -Sn 500; sbatch -QW -a 4 --wrap 'ulimit -n; [ -e fixed ]'
      touch fixed; dshctl logs -f $(dshctl rerun --failed); dshctl kill $(submit -H --wrap true)
      scancel $(dsh -q --detach sleep 999); wait_job 4; sacct -nPo jobid,jobname,state`);
    expect(stdout, stderr).toBe(
      '500\n500\n1_4|wrap|COMPLETED\n3|wrap|CANCELLED\n4|sleep|CANCELLED\n',
    );
  });

  test('get distinct IDs from job stores that share a home directory', async ({ expect }) => {
    const { stdout } = await sh(
      'submit -W --wrap :; DSH_JOB_STORE=other submit -W --wrap :; submit -W --wrap :',
    );
    expect(stdout).toBe('1\n2\n3\n');
  });

  const survivor = `--wrap '[ "$SLURM_RESTART_COUNT" ] || { touch runs$SLURM_JOB_ID; sleep 200; }'`;
  const enterAgain = 'echo HOME=$HOME DSH_JOB_STORE=$DSH_JOB_STORE';

  test('are requeued by default if their node fails', async ({ expect }) => {
    const before = await sh(`sbatch -Qw h3 ${survivor}; sbatch -Qw h3 --no-requeue ${survivor}
      await '[ -e runs1 -a -e runs2 ]'; ${enterAgain}`);
    await lab().host('h3').kill('all');
    await lab().host('h3').start();
    const { stdout } = await sh(`${before.stdout} wait_job 1,2; sacct -nP -o state`);
    expect(stdout).toBe('COMPLETED\nNODE_FAIL\n');
  });

  test('are requeued or stay pending if the submitting node crashes', async ({ expect }) => {
    const before =
      await sh(`sbatch -Qw h2 -G1 --no-requeue ${survivor}; sbatch -Qw h2 -G1 ${survivor}
      await '[ -e runs1 -a -e runs2 ]'; sbatch -Qw h2 -G1 --wrap true; sbatch -Qd afternotok:1 --wrap true; ${enterAgain}`);
    await lab().host('h1').kill('all');
    await lab().host('h1').start();
    await lab().host('h1').kill('dshd');
    await sh(`${before.stdout} await 'squeue | grep "PD .*dshd is not running"'`);
    await lab().host('h1').startDaemon();
    const { stdout } = await sh(`${before.stdout} wait_job 2,3,4; sacct -nP -o state`);
    expect(stdout).toBe(`NODE_FAIL\n${'COMPLETED\n'.repeat(3)}`);
  });
});
