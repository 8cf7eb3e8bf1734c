/** Recipes for tools that connect to the nodes themselves: nodes from `dsh-classic` and `dshctl status --names`. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { writeProgram } from '../../../tools/lab/demo-program.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { readRecipe } from '../../fixtures/doc-section.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
/** Not below the home: GNU parallel would look for it below that of the login, which is another one here. */
const directory = `${folder}/work`;
const home = `${folder}/home`;
let lab: Lab;

/** As on h1, where `ssh` is the user's, with a configuration that finds the lab's hosts. */
function sh(text: string): Promise<CommandResult> {
  const environment = {
    PATH: `${folder}/bin:${lab.environment('h1')['PATH']}`,
    HOME: home,
    PARALLEL_HOME: home,
    DISTCC_DIR: home,
    DISTCC_FALLBACK: '0',
    DISTCC_VERBOSE: '1',
  };
  return lab.runFrom('h1', ['sh', '-ec', text], { directory, environment, deadlineMs: 110_000 });
}

async function output(text: string): Promise<string> {
  const { status, stdout, stderr } = await sh(text);
  expect({ status }, stderr + stdout).toEqual({ status: 0 });
  return stdout;
}

/** The address by which each line's command was reached, as sshd tells it: its node. */
function nodesOf(connections: string): string[] {
  const names = new Map(lab.hosts.map(({ name, address }) => [address, name]));
  return [...connections.matchAll(/^\S+ \d+ (127\S+) \d+$/gm)].map(
    ([, address]) => names.get(address!)!,
  );
}

/** The line of 'Tools with a list of hosts' for this tool. */
function lineFor(tool: string): string {
  const [block] = readRecipe('Tools with a list of hosts').blocks;
  const line = block!.split('\n').find((each) => each.includes(tool));
  if (line === undefined) throw new Error(`docs/guide/builds.md has no line for ${tool}`);
  return line;
}

/**
 * All hosts of this lab are one machine, which has one `localhost` for all of them: `-W localhost:22` becomes the
 * address of the node that is asked for.
 */
function writeShell(): void {
  const addresses = lab.hosts.map(({ name, address }) => `${name}) own=${address} ;;`).join(' ');
  const script = `#!/bin/sh
for last; do :; done
case $last in ${addresses} esac
if [ "$1 $2" = '-W localhost:22' ]; then shift 2; set -- -W "$own:${ports.ssh}" "$@"; fi
exec /usr/bin/ssh -F ${home}/.ssh/config "$@"
`;
  for (const name of ['bin', 'home/.ssh']) mkdirSync(`${folder}/${name}`, { recursive: true });
  writeFileSync(`${folder}/bin/ssh`, script, { mode: 0o755 });
  const own = readFileSync(`${lab.directory}/ssh_config`, 'utf8');
  const best = readRecipe('ssh and rsync').blocks.find((block) => block.startsWith('Host best\n'));
  writeFileSync(`${home}/.ssh/config`, best! + own);
}

describe('the nodes for', { tags: ['full-suite', 'openssh-server', 'openssh-client'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
    writeProgram(directory);
    writeShell();
  });
  afterAll(() => lab.close());

  test('ssh: the best one, by its name and by Host best', async () => {
    const { blocks } = readRecipe('ssh and rsync');
    expect(await output(`${blocks[0]!.trim()} echo there`)).toBe('there\n');
    const ask = 'ssh best "echo \\$SSH_CONNECTION"';
    expect(nodesOf(await output(ask))).toHaveLength(1);
    await sh('dshctl drain h1; dshctl drain h2');
    try {
      expect(nodesOf(await output(ask))).toEqual(['h3']);
    } finally {
      await sh('dshctl resume h1; dshctl resume h2');
    }
  });

  describe('rsync', { tags: ['rsync'] }, () => {
    test('copies to the best one', async () => {
      const copy = readRecipe('ssh and rsync').blocks[2]!.replace('/scratch', folder);
      await output(`mkdir results; echo bread >results/data; ${copy}`);
      expect(readFileSync(`${folder}/results/data`, 'utf8')).toBe('bread\n');
    });
  });

  describe('GNU parallel', { tags: ['parallel'] }, () => {
    test('runs a command for each file', async () => {
      // Without this file, each run of GNU parallel prints a request to cite it.
      writeFileSync(`${home}/will-cite`, '');
      const names = '$(seq -f "%g.log" 6)';
      expect(await output(`touch ${names}; ${lineFor('parallel')}; ls *.log.gz | wc -l`)).toBe(
        '6\n',
      );
    });
  });

  describe('pdsh', { tags: ['pdsh'] }, () => {
    test('runs a command on each', async () => {
      const line = lineFor('pdsh').replace('uptime', "'echo $SSH_CONNECTION'");
      const printed = await output(`export PDSH_SSH_ARGS_APPEND=-q; ${line}`);
      expect(nodesOf(printed.replace(/^\S+: /gm, '')).toSorted()).toEqual(['h1', 'h2', 'h3']);
    });
  });

  describe('distcc', { tags: ['distcc', 'gcc', 'libc6-dev', 'make'] }, () => {
    test('compiles over ssh', async () => {
      const { status, stderr } = await sh(lineFor('distcc'));
      expect(stderr).toMatch(/compile eight\.c on @?(h[123]|localhost)\S* completed ok/);
      expect(status).toBe(0);
    });
  });

  describe('Ansible', { tags: ['ansible-core'] }, () => {
    test('reaches each of them', async () => {
      const ping = `export ANSIBLE_HOST_KEY_CHECKING=False; ${lineFor('ansible')}`;
      expect((await output(ping)).match(/"ping": "pong"/g)).toHaveLength(3);
    });
  });
});
