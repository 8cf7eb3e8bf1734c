/** Tests `dsh --sync`, from the output of `npm pack`, on nodes that are unlike the caller. */
import { copyFileSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { machine } from 'node:os';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

/** Matches the ELF header of an aarch64 executable, in the syntax of binfmt_misc. */
const AARCH64_HEADER = String.raw`\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00:\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff`;

describe('dsh --sync', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts();
  const { check, run, sudo } = hosts;
  const project = 'mkdir -p project; cd project; git init -q';

  /** Copies a static program of this host to /opt on a lab host. */
  async function copyProgram(name: string, host: string): Promise<void> {
    const { stdout: path } = await execa('sh', ['-c', `command -v ${name}`]);
    copyFileSync(path, `${hosts.fresh.shared}/${name}`);
    await sudo(host, `cp ${hosts.fresh.shared}/${name} /opt`);
  }

  test.for([
    ['find', 'GNU find'],
    ['sed', 'GNU sed'],
    ['touch', 'GNU coreutils'],
    ['sha256sum', 'GNU coreutils'],
    ['sync', 'GNU coreutils'],
    ['mv', 'GNU coreutils'],
    ['rmdir', 'GNU coreutils'],
  ])(
    "refuses BusyBox's %s at first use",
    { tags: ['busybox-static'] },
    async ([program, needed]) => {
      await copyProgram('busybox', 'h3');
      await sudo('h3', `ln -s /opt/busybox /usr/local/bin/${program}`);
      onTestFinished(async () => void (await sudo('h3', `rm /usr/local/bin/${program}`)));

      expect(await run(`${project}; dsh --sync -H h3 echo ran`)).toMatchObject({
        status: 125,
        stdout: '',
        stderr: expect.stringMatching(`^dsh: h3: --sync needs ${needed}.* apt install .*\n$`),
      });
      await check('[ ! -e .local/share/dsh-workspaces ]', 'h3');
    },
  );

  test('runs on an aarch64 node if npm pack has had a cross compiler', {
    tags: ['gcc-aarch64-linux-gnu', 'libc6-dev-arm64-cross', 'qemu-user-static', 'private-binfmt'],
  }, async ({ skip }) => {
    skip(machine() !== 'x86_64', 'needs an x86_64 host');
    await emulateAarch64('h2');
    const refusal = await run(`${project}; dsh --sync -H h2 true`);
    expect(refusal.stderr).toMatch(/npm pack includes them .* apt install gcc-aarch64-linux-gnu/);

    const packed = await packCopyOfCheckout(hosts.fresh.shared);
    const output = await check(`tar -xf ${packed}; PATH=~/package/bin:$PATH; ${project}
        echo first >input; dsh -q --sync -H h2 --sh 'cat input >output; readlink /proc/$PPID/exe >runner'
        echo second >input; dsh --sync -H h2 --sh 'cat input >>output; exit 7' || echo "status $?"
        cat output runner`);
    expect(output).toBe('status 7\nfirst\nsecond\n/opt/qemu-aarch64-static');
  });

  /** Makes anna's logins on a host report aarch64, and run its programs in QEMU. */
  async function emulateAarch64(host: string): Promise<void> {
    await copyProgram('qemu-aarch64-static', host);
    await sudo(
      host,
      `cat >/usr/local/bin/uname <<'END'
#!/bin/sh
[ "$1" = -m ] && echo aarch64 || /bin/uname "$@"
END
      cat >/opt/login <<'END'
#!/bin/sh
[ $(id -u) = 0 ] || exec unshare --map-root-user --mount "$0" "$@"
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
printf %s ':aarch64:M::${AARCH64_HEADER}:/opt/qemu-aarch64-static:' >/proc/sys/fs/binfmt_misc/register
exec bash "$@"
END
      chmod 755 /usr/local/bin/uname /opt/login; usermod -s /opt/login anna`,
    );
  }
});

/** Runs `npm pack` with its hooks, which must not change `dist` while other tests use it. */
async function packCopyOfCheckout(destination: string): Promise<string> {
  const copy = `${createTemporaryDirectory()}/my dsh`;
  const names = readdirSync(projectDirectory).filter(
    (name) => !['.git', 'build', 'node_modules', 'test'].includes(name),
  );
  await execa`mkdir ${copy}`;
  await execa({ cwd: projectDirectory })`cp -a --parents ${names} build/tools ${copy}`;
  symlinkSync(`${projectDirectory}/node_modules`, `${copy}/node_modules`);

  const { stdout } = await execa({
    cwd: copy,
    env: { CFLAGS: '-march=x86-64' },
  })`npm pack -s --pack-destination ${destination}`;
  expect(readdirSync(`${copy}/dist`)).toEqual(readdirSync(`${projectDirectory}/dist`));
  expect(readFileSync(`${copy}/dist/digest`)).toEqual(
    readFileSync(`${projectDirectory}/dist/digest`),
  );
  return `${destination}/${stdout}`;
}
