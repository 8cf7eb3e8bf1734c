/**
 * Tests file forwarding as an ordinary user, on freshly installed hosts without a shared
 * filesystem.
 */
import { cpSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

/** The number of builds. Set DSH_FILES_ROUNDS=20 for a longer run. */
const ROUNDS = Number(process.env['DSH_FILES_ROUNDS'] ?? 1);

describe('file forwarding on fresh hosts', {
  tags: [
    'namespaces',
    'iproute2',
    'openssh-server',
    'debian-root',
    'other-debian-root',
    'dpkg-dev',
    'source:lua5.4',
  ],
}, () => {
  const user = 'anna';
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3'], { otherReleaseHost: 'h3' });
    const team = 'mkdir -m 2775 /srv/team; chgrp team /srv/team';
    await fresh.run('h1', `groupadd team; usermod -aG team ${user}; ${team}`);
    const driver = `cd /tmp; echo 'int cuInit(int flags) { return 42 + flags; }' >c.c
        gcc -shared -o /usr/lib/$(gcc -print-multiarch)/libcuda.so.1 c.c; ln -s /bin/hostname /usr/bin/nvidia-smi`;
    expect(await fresh.run('h2', driver)).toMatchObject({ status: 0, stderr: '' });
    await fresh.install('h1', user);
    const { status, stdout } = await fresh.run('h1', 'dshctl up h2 h3', { user });
    expect(status, stdout).toBe(0);
  });
  afterAll(async () => fresh.close());

  async function run(line: string): Promise<string> {
    const { status, stdout, stderr } = await fresh.run('h1', line, { user });
    expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
    return stdout;
  }

  test("lets a remote command read and write the caller's files", async () => {
    const line = `mkdir work; cd work; echo in >in; dsh -H h2 sh -c 'hostname; cat in; echo out >out; ls'; cat out`;
    expect(await run(line)).toBe('h2\nin\nin\nout\nout\n');
  });

  test('works in group-writable and world-writable directories', async () => {
    const line = `cd /srv/team; dsh -H h2 sh -c 'echo from $(hostname) >a; mkdir b'; stat -c '%n %G' *; cat a
        dsh -H h2 mktemp | grep -c ^/tmp; dsh -H h2 cp a /tmp/a; cmp a /tmp/a; cd /tmp; dsh -H h2 rm a; ls a 2>&1 | wc -l`;
    expect(await run(line)).toBe('a team\nb team\nfrom h2\n1\n1\n');
  });

  test('serves the current contents of a directory that was replaced', async () => {
    const replaced = `mkdir /tmp/p; cd /tmp/p; echo old >f; dsh -H h2 cat f
        cd; rm -r /tmp/p; mkdir /tmp/p; cd /tmp/p; echo new >f; dsh -H h2 cat f; dsh -H h2 cp f g; cat g`;
    expect(await run(replaced)).toBe('old\nnew\nnew\n');
  });

  test('exports neither credentials nor /dev/shm, and rejects a path with a newline', async () => {
    const secret = `mkdir .aws /tmp/agent; chmod 700 /tmp/agent; echo key >.aws/credentials
        HOME=/tmp DSH_AGENT=/tmp/agent/socket dsh -H h2 cat .aws/credentials`;
    expect(await fresh.run('h1', secret, { user })).toMatchObject({ status: 1, stdout: '' });
    for (const refused of ['/dev/shm', `/tmp/a\n9 /etc`]) {
      const line = `mkdir -p '${refused}'; cd '${refused}'; dsh -H h2 ls`;
      const result = await fresh.run('h1', line, { user });
      expect(result, refused).toMatchObject({ status: 125, stdout: '' });
    }
    expect(await run('cd /dev/shm; dsh hostname')).toBe('h1\n');
  });

  test('leaves the GPU drivers node-local', async () => {
    const line = `dsh -H h2 python3 -c 'import ctypes; print(ctypes.CDLL("libcuda.so.1").cuInit(0))'; dsh -H h2 nvidia-smi`;
    expect(await run(line)).toBe('42\nh2\n');
  });

  test('produces identical object files in repeated builds', async () => {
    const source = await unpackSource('lua5.4', `${fresh.lab.directory}/lua`);
    cpSync(source, `${fresh.shared}/lua`, { recursive: true });
    const options = `AR='ar rc' MYLIBS= SYSLIBS='-Wl,-E -ldl' SYSCFLAGS=-DLUA_USE_LINUX`;
    const make = `make -s linux ${options}`;
    await run(`cp -r ${fresh.shared}/lua lua; cd lua/src; ${make}; md5sum *.o *.a lua >../sums`);
    for (let round = 0; round < ROUNDS; round += 1) {
      // Change a header and change it back, keeping the size and the second of the modification
      // time.
      const output = await run(`cd lua/src; make -s clean
          ${make} -j8 CC='dsh gcc -std=gnu99'; md5sum --quiet -c ../sums
          ${make} -j8 CC='dsh -v gcc -std=gnu99' 2>&1
          sed -i 's/LUAI_MAXSTACK.*1000000/LUAI_MAXSTACK 2000000/' luaconf.h
          dsh -H h2 grep -c 'LUAI_MAXSTACK 2000000' luaconf.h
          sed -i 's/LUAI_MAXSTACK 2000000/LUAI_MAXSTACK 1000000/' luaconf.h
          dsh -H h2 grep -c 'LUAI_MAXSTACK 1000000' luaconf.h`);
      expect(output).toBe('1\n1\n');
    }
  });
});
