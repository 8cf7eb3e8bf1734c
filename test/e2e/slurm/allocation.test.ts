/** Tests a temporary cluster inside a Slurm allocation, on nodes that cannot be reached by ssh. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { idleGpu, writeGpus } from '../../fixtures/scripted-gpus.ts';
import { randomName } from '../../../src/os/random-name.ts';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { startSlurm } from '../../../tools/lab/slurm.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { makeArchive } from '../../fixtures/fresh-hosts.ts';

const labRequirements = ['root', 'namespaces', 'iproute2', 'openssh-server', 'slurm-wlm'];
const buildRequirements = ['gcc', 'make', 'dpkg-dev', 'source:lua5.4'];

describe('inside a Slurm allocation', {
  tags: [...labRequirements, ...buildRequirements],
}, () => {
  const nodes = ['h1', 'h2', 'h3'];
  const user = 'www-data';
  // The hosts share this directory, but each has its own /tmp.
  const directory = `/var/tmp/dsh-slurm-${randomName(4)}`;
  const home = `${directory}/home`;
  let lab: NetnsLab;
  let configuration: string;

  beforeAll(async () => {
    mkdirSync(directory, { mode: 0o700 });
    lab = await startNetnsLab({ hosts: 3, directory: `${directory}/lab`, daemons: false });
    // The project may be in /tmp, which this mount hides, so no later command runs in the project
    // directory.
    const mountPrivateTmp = 'mount --make-rprivate / && mount -t tmpfs -o mode=1777 none /tmp';
    for (const node of nodes) await lab.runFrom(node, ['sh', '-c', mountPrivateTmp]);
    configuration = await startSlurm(lab, nodes, 4);
    mkdirSync(home);
    cpSync(await unpackSource('lua5.4', `${directory}/source`), `${home}/lua`, { recursive: true });
    writeGpus(
      `${home}/.local/bin`,
      [0, 1, 2, 3].map((number) => idleGpu('h', number)),
    );
    await runCommand(['chmod', '755', directory, `${directory}/lab`]);
    await runCommand(['tar', '-xf', await makeArchive(), '-C', home]);
    await runCommand(['chown', '-R', `${user}:`, home]);
    expect(await runAsUser('h1', './dsh-*/install')).toMatchObject({ status: 0 });
  });
  afterAll(async () => {
    await lab.close();
    rmSync(directory, { recursive: true });
  });

  function runAsUser(host: string, line: string): Promise<CommandResult> {
    const switchUser = ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups'];
    // Omit the lab's environment, so that the user has no ssh key and no other cluster.
    const environment = [
      `PATH=${home}/.local/bin:/usr/bin:/bin`,
      `HOME=${home}`,
      `USER=${user}`,
      `SLURM_CONF=${configuration}`,
    ];
    const argv = [...switchUser, 'env', '-i', ...environment, 'bash', '-c', `cd; ${line}`];
    return lab.runFrom(host, argv, { directory: home, timeoutMs: 180_000 });
  }

  test('dshctl up uses the allocated nodes, and a build runs on all of them', async () => {
    const make = `make -s linux AR='ar rc' MYLIBS= SYSLIBS='-Wl,-E -ldl' SYSCFLAGS=-DLUA_USE_LINUX`;
    const script = `#!/bin/bash
      export DSH_NODE_SYSTEM=1
      dshctl up
      cd lua/src
      ${make} && md5sum *.o >../sums && make -s clean
      ${make} -j12 CC='dsh -v gcc -std=gnu99' 2>../nodes; md5sum --quiet -c ../sums && echo identical
      grep -v ': waited for ' ../nodes | sort -u
      dsh -H h3 sh -c 'tr -d a; exit 7' </dev/null; echo $?`;
    writeFileSync(`${home}/job`, script);
    const submitted = await runAsUser('h1', 'sbatch --wait -N3 --exclusive -o printed job');
    const printed = readFileSync(`${home}/printed`, 'utf8');
    expect(submitted, printed).toMatchObject({ status: 0 });
    expect(printed).toMatch(
      /^h1 .*dshd was started\nh2 .*dshd was started\nh3 .*dshd was started\n/,
    );
    expect(printed).toContain('3 nodes, ');
    expect(printed).toMatch(/no problems\nidentical\ndsh: h1\ndsh: h2\ndsh: h3\n7\n$/);
    const listLeftovers = `ls -A /tmp; pgrep -u ${user}`;
    for (const node of nodes) {
      await waitUntil(`${node} to be cleaned up`, async () => {
        const { stdout } = await lab.runFrom(node, ['sh', '-c', listLeftovers], { directory });
        return stdout === '';
      });
    }
  });

  /** Returns what a batch job on h1 and h2 prints, after it has created its cluster. */
  async function runJob(options: string, commands: string): Promise<string> {
    const setup = `export HOME=${home} PATH=${home}/.local/bin:/usr/bin DSH_NODE_SYSTEM=1 SLURM_CONF=${configuration}`;
    const ready =
      'until [ $(dshctl status --json | grep -o \'"gpus":\' | wc -l) = $GPU_NODES ]; do sleep 0.2; done';
    writeFileSync(
      `${home}/job`,
      `#!/bin/bash\n${setup}; dshctl up >log || cat log\n${commands.replace('READY', () => ready)}`,
    );
    await runAsUser('h1', `sbatch --wait -N2 -w h1,h2 ${options} -o printed job`);
    return readFileSync(`${home}/printed`, 'utf8');
  }

  test.for(['--export=NONE', '--gpus=6', '-n4 -c2 --gpus-per-task=1 --mem-per-cpu=10'])(
    'a job with %s reaches its nodes',
    async (options) => {
      expect(await runJob(options, 'dsh -H h2 hostname')).toBe('h2\n');
    },
  );

  test("commands get only the job's own GPUs, whose numbers differ between nodes", async () => {
    const hold = 'sbatch -J other -w h2 --gres=gpu:2 -o /dev/null --wrap "sleep 600"';
    await runAsUser('h1', `${hold}; until [ "$(squeue -hn other -t R)" ]; do sleep 0.2; done`);
    const printed = await runJob(
      '--gres=gpu:1',
      `GPU_NODES=2; READY
      for options in '-H h1 --gpus 1' '-H h2' '-H h2 --gpus 1'; do dsh -q $options printenv CUDA_VISIBLE_DEVICES; done`,
    );
    await runAsUser('h1', 'scancel -n other; while [ "$(squeue -h)" ]; do sleep 0.2; done');
    expect(printed).toBe('0\n2\n2\n');
  });

  test('examples/slurm-build.sh runs recipes on other nodes', async () => {
    cpSync(`${projectDirectory}/examples/slurm-build.sh`, `${home}/slurm-build.sh`);
    // The recipes keep the local CPUs busy until one of them has run on another node.
    const recipe = 'hostname >$@; until grep -qv h1 *.node; do :; done';
    writeFileSync(`${home}/Makefile`, `%.node:\n\t${recipe}\n`);
    const submit = 'sbatch --wait -o built slurm-build.sh -s $(seq -f %g.node $(($(nproc) + 10)))';
    const submitted = await runAsUser('h1', submit);
    const printed = readFileSync(`${home}/built`, 'utf8');
    expect(submitted, printed).toMatchObject({ status: 0 });
    expect(printed).toContain('3 nodes, ');
    expect((await runAsUser('h1', 'cat *.node')).stdout).toMatch(/^h[23]$/m);
  });
});
