/**
 * Runs tools that open their own ssh connections and get node names from
 * `dsh-classic` or `dshctl status --names`.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { writeProgram } from '../../../tools/lab/demo/program.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { ports } from '../../../tools/lab/network.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const root = createTemporaryDirectory();
/**
 * Outside HOME, because GNU parallel would map it into the remote login's home directory, which
 * differs in the lab.
 */
const directory = `${root}/work`;
const home = `${root}/home`;
let lab: Lab;

/** Runs a script on h1, with an `ssh` in PATH that is configured to reach the lab's hosts. */
function sh(text: string): Promise<CommandResult> {
  const environment = {
    PATH: `${root}/bin:${lab.environment('h1')['PATH']}`,
    HOME: home,
    PARALLEL_HOME: home,
    DISTCC_DIR: home,
    DISTCC_FALLBACK: '0',
    DISTCC_VERBOSE: '1',
  };
  return lab.runFrom('h1', ['sh', '-ec', text], { directory, environment, timeoutMs: 110_000 });
}

async function output(text: string): Promise<string> {
  const { status, stdout, stderr } = await sh(text);
  expect({ status }, stderr + stdout).toEqual({ status: 0 });
  return stdout;
}

/**
 * Maps each `$SSH_CONNECTION` line in the output to the name of the node with that server address.
 */
function nodesOf(connections: string): string[] {
  const names = new Map(lab.hosts.map(({ name, address }) => [address, name]));
  return [...connections.matchAll(/^\S+ \d+ (127\S+) \d+$/gm)].map(
    ([, address]) => names.get(address!)!,
  );
}

/** Returns the documented command line for a tool that takes a list of hosts. */
function lineFor(tool: string): string {
  const [block] = readDocSection('docs/integrations.md', 'Tools that take a host list').blocks;
  const line = block!.split('\n').find((each) => each.includes(tool));
  if (line === undefined) throw new Error(`docs/integrations.md has no line for ${tool}`);
  return line;
}

/**
 * Writes the `ssh` wrapper and its configuration. All lab hosts share one `localhost`, so the
 * wrapper rewrites `-W localhost:22` to the address of the destination node.
 */
function writeSshWrapper(): void {
  const addresses = lab.hosts
    .map(({ name, address }) => `${name}) address=${address} ;;`)
    .join(' ');
  const script = `#!/bin/sh
for last; do :; done
case $last in ${addresses} esac
if [ "$1 $2" = '-W localhost:22' ]; then shift 2; set -- -W "$address:${ports.ssh}" "$@"; fi
exec /usr/bin/ssh -F ${home}/.ssh/config "$@"
`;
  for (const name of ['bin', 'home/.ssh']) mkdirSync(`${root}/${name}`, { recursive: true });
  writeFileSync(`${root}/bin/ssh`, script, { mode: 0o755 });
  const labConfig = readFileSync(`${lab.directory}/ssh_config`, 'utf8');
  const best = `Host best
  ProxyCommand ssh -W localhost:22 "$(dsh-classic)"
  StrictHostKeyChecking no
  UserKnownHostsFile /dev/null
  LogLevel ERROR
`;
  writeFileSync(`${home}/.ssh/config`, best + labConfig);
}

describe('recipes for tools that use ssh directly', {
  tags: ['openssh-server', 'openssh-client'],
}, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
    writeProgram(directory);
    writeSshWrapper();
  });
  afterAll(() => lab.close());

  test('ssh reaches the best node by name and through "Host best"', async () => {
    expect(await output(`${lineFor('dsh-classic')} echo remote`)).toBe('remote\n');
    const query = 'ssh best "echo \\$SSH_CONNECTION"';
    expect(nodesOf(await output(query))).toHaveLength(1);
    await sh('dshctl drain h1; dshctl drain h2');
    try {
      expect(nodesOf(await output(query))).toEqual(['h3']);
    } finally {
      await sh('dshctl resume h1; dshctl resume h2');
    }
  });

  describe('rsync', { tags: ['rsync'] }, () => {
    test('copies files to the best node', async () => {
      const copy = `rsync -a results/ best:${root}/results/`;
      await output(`mkdir results; echo bread >results/data; ${copy}`);
      expect(readFileSync(`${root}/results/data`, 'utf8')).toBe('bread\n');
    });
  });

  describe('GNU parallel', { tags: ['parallel'] }, () => {
    test('runs a command for each file', async () => {
      // Without this file, each run of GNU parallel prints a request to cite it.
      writeFileSync(`${home}/will-cite`, '');
      const names = '$(seq -f "%g.log" 6)';
      const compress =
        'dshctl status --names >nodes; parallel -j8 --sshloginfile nodes --workdir . gzip ::: *.log';
      expect(await output(`touch ${names}; ${compress}; ls *.log.gz | wc -l`)).toBe('6\n');
    });
  });

  describe('pdsh', { tags: ['pdsh'] }, () => {
    test('runs a command on every node', async () => {
      const line = lineFor('pdsh').replace('uptime', "'echo $SSH_CONNECTION'");
      const stdout = await output(`export PDSH_SSH_ARGS_APPEND=-q; ${line}`);
      expect(nodesOf(stdout.replace(/^\S+: /gm, '')).toSorted()).toEqual(['h1', 'h2', 'h3']);
    });
  });

  describe('distcc', { tags: ['distcc', 'gcc', 'libc6-dev', 'make'] }, () => {
    test('compiles over ssh', async () => {
      const { status, stderr } = await sh(
        `DISTCC_HOSTS="$(dshctl status --names | sed 's/^/@/')" make -j16 CC="distcc gcc"`,
      );
      expect(stderr).toMatch(/compile eight\.c on @?(h[123]|localhost)\S* completed ok/);
      expect(status).toBe(0);
    });
  });

  describe('Ansible', { tags: ['ansible-core'] }, () => {
    test('reaches every node', async () => {
      const ping = `export ANSIBLE_HOST_KEY_CHECKING=False;
        dshctl status --names >nodes; ansible -i nodes all -m ping`;
      expect((await output(ping)).match(/"ping": "pong"/g)).toHaveLength(3);
    });
  });
});
