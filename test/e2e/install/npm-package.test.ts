/** Installs the output of `npm pack` as an ordinary user, on hosts without a compiler or a registry. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { installNodeJs, packNpmPackage } from '../../fixtures/npm-package.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const inProject = execa({ cwd: projectDirectory, preferLocal: true });
let packed: string;
beforeAll(async () => {
  packed = await packNpmPackage(directory);
});

test.each([
  ['publint', ['run', '--strict']],
  ['attw', []],
])('%s finds no problem', async (linter, args) => {
  const { exitCode, all } = await inProject(linter, [...args, packed], {
    all: true,
    reject: false,
  });
  expect(exitCode, all).toBe(0);
});

test('the source has no symbolic links, which npm would drop', async () => {
  expect((await inProject`find bin man packaging -type l`).stdout).toBe('');
});

const program = `import { run } from 'dsh-cluster';
const { stdout } = await run('hostname', { host: 'h2' });
console.log(stdout.trim());
// @ts-expect-error
export const misspelled = () => run('true', [], { hots: 'h2' });
`;

describe('on a bare host', {
  tags: ['namespaces', 'openssh-server', 'iproute2', 'debian-root', 'other-debian-root'],
}, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2'], { otherReleaseHost: 'h1' });
    // As with nvm, only the user's PATH leads to Node.js.
    await installNodeJs(fresh, 'h1', '/opt/node');
    const tools = ['@pnpm', 'typescript', '@typescript', '@types/node', 'undici-types'];
    await inProject`cp -R --parents ${tools.map((name) => `node_modules/${name}`)} ${fresh.shared}`;
    copyFileSync(packed, `${fresh.shared}/dsh.tgz`);
    writeFileSync(`${fresh.shared}/main.mts`, program);
    await execa`chmod -R a+rX ${fresh.shared}`;
    expect((await fresh.run('h1', 'type -P cc gcc node')).stdout).toBe('');
    await run('npx --yes --package file:dsh.tgz dshctl trust h2');
  });
  afterAll(async () => fresh.close());

  /** Runs a script in a new directory, with an agent of its own, and returns its stdout. */
  async function run(script: string): Promise<string> {
    const { status, stdout, stderr } = await fresh.run(
      'h1',
      `set -e; cd "$(mktemp -d ~/'a project.XXX')"; cp ${fresh.shared}/{dsh.tgz,main.mts} .
      export PATH=/opt/node/bin:$PWD/bin:$PATH DSH_AGENT=$(mktemp -d)/agent
      export npm_config_offline=true npm_config_audit=false npm_config_update_notifier=false
      tools=${fresh.shared}/node_modules; pnpm() { $tools/@pnpm/exe.linux-${process.arch}/pnpm "$@"; }
      ${script}`,
      { user: 'anna' },
    );
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  }

  const installGlobally = 'npm install -g --prefix . ./dsh.tgz >&2';

  test('the wrappers start no process, and work as on NixOS, which has no /bin/bash', async () => {
    // In a PID namespace of its own, the next PID tells how many processes there have been.
    const script = `${installGlobally}; cp /bin/bash bin/bash
      unshare -Urmpf --mount-proc bin/bash -ec 'mount --bind bin/bash /bin/sh; mount --bind /dev/null /bin/bash
        count() { read before </proc/sys/kernel/ns_last_pid; "$@" >/dev/null
          read after </proc/sys/kernel/ns_last_pid; echo $((after - before)); }
        count dsh --version; count dsh-build --help; dshctl --version'`;
    expect(await run(script)).toMatch(/^1\n1\ndshctl \d/);
  });

  test('npx runs a remote command', async () => {
    expect(await run('npx --yes file:dsh.tgz -H h2 hostname')).toBe('h2\n');
  });

  test.each(['npm', 'pnpm'])(
    '%s installs it for the shell and for strict TypeScript',
    async (manager) => {
      const output = await run(`echo {} >package.json; ${manager} add ./dsh.tgz >&2
      node $tools/typescript/bin/tsc --strict --module nodenext --typeRoots $tools/@types --types node main.mts
      PATH=/usr/bin /opt/node/bin/node main.mjs
      npx dsh-cluster -H h2 hostname
      PATH=$PWD/node_modules/.bin:$PATH
      dsh -H h2 ls main.mts
      dsh-build --help | grep -om1 dsh-build
      for name in dshctl dshd dshexec dsh-classic; do $name --version | cut -d' ' -f1; done`);
      expect(output).toBe('h2\nh2\nmain.mts\ndsh-build\ndshctl\ndshd\ndshexec\ndsh-classic\n');
    },
  );

  test('a global installation passes on variables that a shell would drop', async () => {
    const variables = ['BASH_FUNC_module%%=() { :; }', 'a.b=1', 'SHELLOPTS=errexit', 'PS1=> '];
    const output = await run(`${installGlobally}; env '${variables.join("' '")}' dsh -H h2 env`);
    expect(output.split('\n')).toEqual(expect.arrayContaining(variables));
  });

  test("a remote command cannot change the guide's installation", async () => {
    const output =
      await run(`npm install -g --prefix ~/.local ./dsh.tgz >&2; cd ~/.local/lib/node_modules
      ~/.local/bin/dsh -H h2 sh -c 'for each in . dsh-cluster/dist; do touch $each/new; echo $?; done'
      npm uninstall -g --prefix ~/.local dsh-cluster >&2`);
    expect(output).toBe('0\n1\n');
  });

  test('the agent makes way for another when its installation is removed', async () => {
    await run(`${installGlobally}; dsh -H h2 true; test -e $DSH_AGENT; rm -r lib
      while test -e $DSH_AGENT; do sleep 0.2; done`);
  });

  test('the first command after an upgrade in place gets the new policy, and a running one finishes', async () => {
    const output = await run(`${installGlobally}; echo canary >~/.new-secret; tar -xf dsh.tgz
      sed -i 's/ \\.vault-token/& .new-secret/' package/dist/chunks/*.cjs; printf 0123456789ab >package/dist/digest
      tar -czf new.tgz package; dsh -H h2 cat ~/.new-secret
      dsh -H h2 sh -c 'touch begun; until [ -e go ]; do sleep 0.1; done; echo finished' &
      until [ -e begun ]; do sleep 0.1; done; npm install -g --prefix . ./new.tgz >&2
      dsh -H h2 cat ~/.new-secret || echo refused; touch go; wait $!`);
    expect(output).toBe('canary\nrefused\nfinished\n');
  });

  test('a Node.js that is too old gets one line', async () => {
    const output = await run(`${installGlobally}
      echo 'echo v24.16.0' >bin/node; chmod +x bin/node
      PATH=$PWD/bin:/usr/bin dshctl status 2>&1 || echo $?`);
    expect(output).toMatch(/^dsh: cannot find Node\.js 26 .*DSH_NODEJS.*\n125\n$/);
  });

  test('pnpm sets up a cluster that runs jobs, although every program prints a warning', async () => {
    await run('cd; echo {} >package.json; pnpm add ~-/dsh.tgz');
    for (const host of ['h1', 'h2']) await fresh.run(host, 'echo /missing.so >/etc/ld.so.preload');
    const output = await run(`PATH=~/node_modules/.bin:~/node_modules/dsh-cluster/bin/slurm:$PATH
      dshctl up h2 >&2
      sbatch --wrap true >&2
      dshctl wait $(dsh --detach --cpus 0 -H h2 sh -c 'hostname >out') >&2; cat out`);
    expect(output).toBe('h2\n');
  });

  test('that cluster loads the example policy as its usage line says', async () => {
    const policy = readFileSync(`${projectDirectory}/examples/policy.mjs`, 'utf8');
    writeFileSync(`${fresh.shared}/policy.mjs`, policy);
    const output = await run(`PATH=~/node_modules/.bin:$PATH; cd ${fresh.shared}
      ${/Usage: (.*)/.exec(policy)![1]}; cd; dsh -vv true 2>&1`);
    expect(output).toMatch(/^2 nodes, [^]*spare-desktops/m);
  });
});
