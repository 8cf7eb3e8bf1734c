/** Installs dsh from a git URL as an ordinary user. The build needs npm's packages, and so takes minutes. */
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

/** Commits the working tree to a new repository in `$0`, and gives that directory to the user `$1`. */
const COPY_SCRIPT = `mkdir -p "$0/dsh"
  git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$0/dsh"
  settings=$(npm config get userconfig); [ ! -f "$settings" ] || cp "$settings" "$0/.npmrc"
  cd "$0/dsh"; git init -q; git add .; git -c user.name=A -c user.email=a@b commit -qm Copy; chown -R "$1:$1" ..`;

describe('npm installs a git URL', {
  tags: ['namespaces', 'openssh-server', 'iproute2', 'debian-root'],
}, () => {
  let fresh: FreshHosts;
  let home: string;
  let uid: number;

  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2']);
    await fresh.addNodeJs();
    home = `${fresh.shared}/home`;
    uid = Number((await fresh.run('h1', 'id -u anna')).stdout);
    await execa({ cwd: projectDirectory })`sh -ec ${COPY_SCRIPT} ${home} ${uid}`;
  });
  afterAll(() => fresh.close());

  /** Runs npm outside the lab, whose hosts have no network, and then removes its cache. */
  async function install(directory: string, ...args: string[]): Promise<void> {
    const variables = Object.entries(process.env).filter(
      ([name]) => !name.startsWith('npm_') || name === 'npm_config_registry',
    );
    // With --prefix, npm would overlook the host's settings, which may name a proxy.
    const { stdout: npm_config_globalconfig } = await execa`npm config get globalconfig`;
    const env = { ...Object.fromEntries(variables), HOME: home, npm_config_globalconfig };
    const asUser = execa({ uid, gid: uid, env, extendEnv: false, cwd: home });
    await asUser`mkdir ${directory}`;
    await asUser({ cwd: `${home}/${directory}` })`npm install ${args} git+file://${home}/dsh`;
    await asUser`rm -r .npm`;
  }

  async function run(script: string): Promise<string> {
    const { status, stdout, stderr } = await fresh.run('h1', `set -e; ${script}`, { user: 'anna' });
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  }

  test('globally, and the programs run a cluster', async () => {
    await install('global', '--global', '--prefix', `${home}/global`);
    const script = `PATH=${home}/global/bin:$PATH; dshctl up h2 >&2; dsh -x h1 hostname
      echo 'int main(void) { return 42; }' >a.c; dsh-make -s a >&2; ./a || echo $?; dshctl down >&2`;
    expect(await run(script)).toBe('h2\n42\n');
  });

  test('as a dependency, and the API runs a remote command', async () => {
    await install('project', '--prefix', '.');
    const program = `const { run } = await import("dsh-cluster"); console.log((await run("hostname", { host: "h2" })).stdout.trim())`;
    await run(`${home}/project/node_modules/.bin/dshctl trust h2`);
    expect(await run(`cd ${home}/project; node -e '${program}'`)).toBe('h2\n');
  });
});
