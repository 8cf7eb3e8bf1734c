/** A cluster for as long as a job of Slurm lasts, on nodes that no ssh reaches. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { startSlurm } from '../../../tools/lab/slurm.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { makeArchive } from '../../fixtures/fresh-hosts.ts';

const ofLab = ['root', 'namespaces', 'iproute2', 'openssh-server', 'slurm-wlm'];
const ofBuild = ['gcc', 'make', 'dpkg-dev', 'source:lua5.4'];

describe('in a job of Slurm', { tags: ['full-suite', ...ofLab, ...ofBuild] }, () => {
  const nodes = ['h1', 'h2', 'h3'];
  const user = 'www-data';
  // The hosts share this directory, and each has a /tmp of its own.
  const directory = mkdtempSync('/var/tmp/dsh-slurm-');
  const home = `${directory}/home`;
  let lab: NetnsLab;
  let configuration: string;

  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 3, directory: `${directory}/lab`, daemons: false });
    // This project may be in /tmp, so nothing below runs in its directory.
    const ownTmp = 'mount --make-rprivate / && mount -t tmpfs -o mode=1777 none /tmp';
    for (const node of nodes) await lab.runFrom(node, ['sh', '-c', ownTmp]);
    configuration = await startSlurm(lab, nodes);
    mkdirSync(home);
    cpSync(await unpackSource('lua5.4', `${directory}/source`), `${home}/lua`, { recursive: true });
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
    const become = ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups'];
    // Nothing of the lab's environment: the user has no ssh key, and no other cluster.
    const environment = [
      `PATH=${home}/.local/bin:/usr/bin:/bin`,
      `HOME=${home}`,
      `USER=${user}`,
      `SLURM_CONF=${configuration}`,
    ];
    const words = [...become, 'env', '-i', ...environment, 'bash', '-c', `cd; ${line}`];
    return lab.runFrom(host, words, { directory: home, deadlineMs: 180_000 });
  }

  test('dshctl up takes its nodes, and a build uses all of them', async () => {
    const make = `make -s linux AR='ar rc' MYLIBS= SYSLIBS='-Wl,-E -ldl' SYSCFLAGS=-DLUA_USE_LINUX`;
    const script = `#!/bin/bash
      export DSH_NODE_SYSTEM=1
      dshctl up
      cd lua/src
      ${make} && md5sum *.o >../sums && make -s clean
      ${make} -j12 CC='dsh -v gcc -std=gnu99' 2>../said; md5sum --quiet -c ../sums && echo alike
      sort -u ../said
      dsh -H h3 sh -c 'tr -d a; exit 7' </dev/null; echo $?`;
    writeFileSync(`${home}/job`, script);
    const submitted = await runAsUser('h1', 'sbatch --wait -N3 --exclusive -o printed job');
    const printed = readFileSync(`${home}/printed`, 'utf8');
    expect(submitted, printed).toMatchObject({ status: 0 });
    expect(printed).toMatch(
      /^h1 .*dshd was started\nh2 .*dshd was started\nh3 .*dshd was started\n/,
    );
    expect(printed).toContain('3 nodes, ');
    expect(printed).toMatch(/no problems\nalike\ndsh: h1\ndsh: h2\ndsh: h3\n7\n$/);
    const look = `ls -A /tmp; pgrep -u ${user}`;
    for (const node of nodes) {
      await waitUntil(`${node} to have nothing left`, async () => {
        const { stdout } = await lab.runFrom(node, ['sh', '-c', look], { directory });
        return stdout === '';
      });
    }
  });
});
