/** Tests the tour of `npm run demo`, and the demo with a command of the user's. */
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findByArguments } from '../../../tools/lab/process-table.ts';
import { openScreen } from '../../../tools/lab/tmux.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('npm run demo', { tags: ['gcc', 'libc6-dev', 'make'] }, () => {
  test('shows which node compiled each file, from a path with a space and with umask 077', async () => {
    const root = createTemporaryDirectory();
    const [checkout, home, temporary] = [`${root}/my dsh`, `${root}/home`, `${root}/tmp`];
    copyBuild(checkout);
    for (const each of [home, temporary]) mkdirSync(each);

    const demo = [process.execPath, `${checkout}/build/tools/lab.js`, 'demo'];
    const { status, stdout, stderr } = await runCommand(
      ['sh', '-c', 'umask 077; exec "$@"', 'sh', ...demo],
      { environment: { ...process.env, HOME: home, TMPDIR: temporary }, timeoutMs: 200_000 },
    );

    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^alpha\* +ok +4\.00 /m);
    expect(stdout).toMatch(/^\$ dsh-make /m);
    const nodes = [...stdout.matchAll(/^(alpha|beta|gamma) compiled \w+\.c$/gm)];
    expect(nodes).toHaveLength(9);
    expect(nodes.filter(([, node]) => node !== 'alpha')).not.toEqual([]);
    expect(stdout).toContain('not a speed-up');
    expect(stdout).not.toMatch(/as fast|faster|\d s\b/);
    expect(stdout).toContain(`npm -s --prefix '${checkout}' run demo -- bash`);
    const [pack, install] = readDocSection('README.md', 'Quick start').blocks[0]!.split(
      / *(?:#.*)?\n/,
    );
    expect(stdout).toContain(`  ${pack}\n  ${install}\n`);
    expect([...readdirSync(home), ...readdirSync(temporary)]).toEqual([]);
  });

  test('fails if no command can run remotely', async () => {
    const checkout = createTemporaryDirectory();
    copyBuild(checkout);
    writeFileSync(`${checkout}/tools/lab/direct-shell`, '#!/bin/sh\nexit 255\n');
    const demo = [process.execPath, `${checkout}/build/tools/lab.js`, 'demo'];
    expect(await runCommand(demo, { timeoutMs: 200_000 })).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(/^lab: .*dsh -v echo hello.* remote nodes/),
    });
  });
});

describe('npm run demo for a user who cannot mount', { tags: ['root', 'fuse'] }, () => {
  const deadMounts = `for i in 1 2 3 4 5; do
    mkdir dead$i; exec {fuse}<>/dev/fuse
    mount -ci -t fuse -o fd=$fuse,rootmode=40000,user_id=0,group_id=0,allow_other dead dead$i
  done`;
  const noexec = (path: string): string => `mount -t tmpfs -o noexec none ${path}`;

  /** Runs the tour as `nobody`, in a mount namespace that `setup` has prepared in /mnt. */
  function runTour(setup: string) {
    const script = `mount -t tmpfs -o mode=755 none /mnt; cd /mnt; mkdir dsh; mount --bind "$0" dsh
      mount -t tmpfs none /var/tmp; mount -t tmpfs none /tmp; export HOME=/tmp TMPDIR=
      ${setup}
      mount --bind /dev/null /dev/fuse; cd dsh
      setpriv --reuid 65534 --regid 65534 --clear-groups "$1" tools/lab/bootstrap.mjs demo`;
    const argv = ['unshare', '--mount', 'bash', '-ec', script, projectDirectory, process.execPath];
    return runCommand(argv, { timeoutMs: 200_000 });
  }

  test.each([
    ['a mount that only root may enter', 'mkdir efi; mount -t tmpfs -o mode=700 none efi'],
    ['dead mounts', deadMounts],
    ['a noexec /tmp', noexec('/tmp')],
    ['a long TMPDIR with spaces', 'TMPDIR="/tmp/$(seq -s " " 50)"; mkdir -m 777 "$TMPDIR"'],
    ['a missing home directory', 'HOME=/nonexistent'],
  ])('passes with %s', async (_, setup) => {
    const { status, stdout, stderr } = await runTour(setup);
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^(beta|gamma) compiled /m);
  });

  test('stops with one line if no temporary directory can hold a program', async () => {
    expect(await runTour(`${noexec('/tmp')}; ${noexec('/var/tmp')}`)).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringMatching(/^lab: .*; set TMPDIR to .*\n$/),
    });
  });
});

describe('npm run demo -- COMMAND', () => {
  const demo = ['npm', '--silent', '--prefix', projectDirectory, 'run', 'demo', '--'];

  test("runs in the user's directory and environment, and passes on the status", async () => {
    const { run, project, listLeftovers } = createUser();
    const { status, stdout, stderr } = await run(`read line; dsh -v touch "$line"
      echo "$PATH" | cut -d: -f2-; env | grep ^npm_; dsh --detach sleep 600; exit 7`);

    expect(status, stderr).toBe(7);
    expect(stdout).toBe(`${process.env['PATH']}\nnpm_config_own=a=b\n1\n`);
    expect(stderr).toMatch(/^dsh: (beta|gamma)$/m);
    expect(readdirSync(project)).toEqual(['input']);
    expect(listLeftovers()).toEqual([]);
  });

  test('leaves no record of --sync or a handover', { tags: ['rsync'] }, async () => {
    const { run, project, listLeftovers } = createUser();
    const { status, stderr } = await run(`set -e; dsh --sync touch a
      job=$(dsh --detach=beta touch b); dshctl wait $job; dshctl fetch $job`);

    expect(status, stderr).toBe(0);
    expect(readdirSync(project)).toEqual(['a', 'dsh-results']);
    expect(readdirSync(`${project}/dsh-results/beta-1`)).toEqual(['.dsh', 'b']);
    expect(listLeftovers()).toEqual([]);
  });

  test('keeps the results of a conflict', { tags: ['rsync'] }, async () => {
    // The project's path is in a file, because dsh would rewrite it in an argument.
    const { stderr } = await createUser().run(
      `touch a; pwd >path; dsh --sync sh -c 'echo remote >a; echo local >"$(cat path)/a"'`,
    );
    const [directory] = /\/\S+\/conflicts\/my project[\w-]+/.exec(stderr) ?? [];
    expect(readFileSync(`${directory}/a`, 'utf8'), stderr).toBe('remote\n');
  });

  test("refuses the user's real hosts and cluster", { tags: ['rsync'] }, async () => {
    const { stdout, stderr } = await createUser().run(
      `for option in '' --sync; do dsh $option -H kepler echo ran; echo $?; done
      for each in "trust kepler" down "drain --for 1s" resume; do dshctl $each; echo $?; done`,
    );
    expect(stdout).toBe('125\n125\n1\n1\n1\n1\n');
    expect(stderr).toMatch(/only the nodes alpha, beta and gamma[^]*exit the demo first/);
  });

  test('exits with 127 for a missing program', async () => {
    const { environment } = createUser();
    const result = await runCommand([...demo, './lr=1.sh', '--apart'], { environment });
    expect(result).toMatchObject({ status: 127, stdout: '' });
  });

  test.for(['TERM', 'HUP', 'KILL'])('cleans up after SIG%s', async (signal) => {
    const { run, listLeftovers } = createUser();
    await run(`kill -${signal} $PPID; exec sleep 600`);
    await waitUntil('the demo to be removed', () => listLeftovers().length === 0);
  });

  test('stops the daemons even if the command has emptied TMPDIR', async () => {
    const { run, listLeftovers } = createUser();
    // The agent and the daemons still create and remove files there, which can make rm fail.
    const { status, stderr } = await run('dsh true; until rm -rf "$TMPDIR"/*; do :; done');
    expect(status, stderr).toBe(0);
    await waitUntil('the demo to be removed', () => listLeftovers().length === 0);
  });

  test('serves the page, and outlives a Ctrl-C that the command handles', {
    tags: ['tmux'],
  }, async () => {
    const { project, environment } = createUser();
    const screen = await openScreen(project, environment);
    onTestFinished(screen.close);
    const script = 'trap : INT; sh -c "echo ready; exec sleep 600"; dsh -H beta expr 6 + 7';
    await screen.enter(`${demo.join(' ')} sh -c '${script}'`);

    const [address] = /http:\S+/.exec(await screen.waitFor(/^ready$/m))!;
    expect((await fetch(address)).status).toBe(200);
    await screen.press('C-c');
    await screen.waitFor(/13\nlocal>/);
  });

  function createUser() {
    const root = createTemporaryDirectory();
    const [project, home, temporary] = [`${root}/my project`, `${root}/home`, `${root}/tmp`];
    for (const each of [project, home, temporary]) mkdirSync(each);
    const { PATH } = process.env;
    const environment = { PATH, HOME: home, TMPDIR: temporary, npm_config_own: 'a=b' };
    const options = { directory: project, environment, input: 'input\n', timeoutMs: 200_000 };
    const npmCaches = ['.npm', 'node-compile-cache'];
    return {
      project,
      environment,
      run: (script: string) => runCommand([...demo, 'sh', '-c', script], options),
      listLeftovers: () => [
        ...[...readdirSync(home), ...readdirSync(temporary)].filter(
          (name) => !npmCaches.includes(name),
        ),
        // A daemon's title joins its arguments.
        ...findByArguments((argv) => argv.some((each) => each.includes(temporary))),
      ],
    };
  }
});

/** Copies what the demo needs to run without a build. */
function copyBuild(checkout: string): void {
  for (const name of ['package.json', 'bin', 'dist', 'packaging', 'tools/lab', 'build/tools']) {
    cpSync(`${projectDirectory}/${name}`, `${checkout}/${name}`, { recursive: true });
  }
}
