/** Tests `--node-dir` for directories that the node lacks, on hosts without Node.js or a cluster. */
import { describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';

const ROOT = '/home/anna/.local/share/dsh-storage';
const REMOVAL = `to delete it, run dshctl clean h2:${ROOT}/h2/ID`;
const CREATED = `dsh: h2: created storage for /home/anna/p/build; ${REMOVAL}`;
const prelude = `mkdir -p p; cd p
  on() { dsh -H h2 --node-dir "$@"; }
  clean_storage() { eval "$(dshctl clean | sed 's/.*to delete it, run //')"; }`;

describe('a missing --node-dir', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts({ hasNodejs: false, areTrusted: true });

  /** Runs a script in ~/p, and returns the lines of its output. */
  async function run(script: string): Promise<string[]> {
    const output = await hosts.check(`${prelude}\n${script}`);
    return output.replaceAll(/\b[0-9a-f]{16}\b/g, 'ID').split('\n');
  }

  test('is created on first use, and found again', async () => {
    const lines = await run(`mkdir build ready; ssh h2 mkdir -p p/ready
      on ready --sh 'echo own >ready/x'; ssh h2 cat p/ready/x
      on build --sh 'echo x >build/x'; on build cat build/x; find . -type f
      mkdir -m 700 ~/a; export DSH_AGENT=~/a/agent
      cd build; on . cat x; cd /tmp; on ~/p/build cat ~/p/build/x`);
    expect(lines).toEqual(['own', CREATED, 'x', 'x', 'x']);
  });

  test('need not exist locally, and survives a new checkout', async () => {
    const lines = await run(`on a/b -q --sh 'echo x >a/b/x; touch a/y; find . -name x'
      find . -type f; on a/b cat a/b/x
      cd; rm -r p; mkdir p; cd p; on a/b cat a/b/x`);
    expect(lines).toEqual(['./a/b/x', './a/y', 'x', 'x']);
  });

  test('is listed in its parent, or else has a notice', async () => {
    const lines = await run(`ssh h2 'mkdir -p p/own/a; touch p/own/a/x'; on own/a find . -name x
      chmod 555 .; on build -q touch build/y; on build ls . build; chmod 755 .`);
    expect(lines).toEqual([
      './own/a/x',
      'dsh: h2: listings omit /home/anna/p/build, which cannot be created locally: permission denied',
      '.:',
      'own',
      '',
      'build:',
      'y',
    ]);
  });

  test('is an ordinary directory on the local node', async () => {
    const lines = await run(`dsh --node-dir a/b --node-dir ../q touch a/b/x
      dsh --timeout 1h --node-dir c touch c/y; find . -type f | sort; test ! -e ../q`);
    expect(lines).toContain('dsh: created /home/anna/p/a/b, because the command runs locally');
    expect(lines.slice(-2)).toEqual(['./a/b/x', './c/y']);
  });

  test('is refused in a handover, whose job would not see the stored files', async () => {
    const lines = await run('dsh --detach=h2 --node-dir build true || echo $?');
    expect(lines).toEqual([expect.stringContaining('--detach=NODE does not support'), '125']);
  });

  test('is created once for concurrent commands', async () => {
    const lines = await run(`for i in {1..8}; do on build touch build/$i & done; wait
      on build ls build | xargs; ssh h2 ls -A ${ROOT}/h2; dshctl clean | wc -l`);
    expect(lines).toEqual([CREATED, '1 2 3 4 5 6 7 8', 'ID', '1']);
  });

  test('may have odd characters and symbolic links in its path', async () => {
    const lines = await run(String.raw`name=$'ä \'"$x*\\n:\t '; ln -s p ../link; cd ../link
      on "$PWD/$name" -q touch "$name/x"; on "$name" ls "$name"
      ln -s /tmp out; on out -q touch out/y; on out ls out/
      on $'a\nb' true || echo $?`);
    expect(lines).toEqual(['x', 'y', 'dsh: h2: the path of --node-dir contains a newline', '125']);
  });

  test('works in a project below a system directory, except with --node-system', async () => {
    await hosts.sudo('h1', 'install -d -o anna /opt/p');
    const lines = await run(
      'cd /opt/p; on b -q touch b/x y; on b ls b; ls; on b --node-system ls b || :',
    );
    expect(lines).toEqual(['x', 'b', 'y', expect.stringContaining('cannot mount the storage')]);
  });

  test('is part of an enclosing one, which must not hide its storage', async () => {
    const lines = await run(`on build/a --node-dir build mkdir build/a; on build ls build
      on c/d -q true; on c -q --node-dir c/d true || echo $?`);
    const refusal = expect.stringContaining('cannot mount the storage for /home/anna/p/c/d');
    expect(lines).toEqual([CREATED, 'a', refusal, '125']);
  });

  test('keeps its files if the node gets the directory', async () => {
    const lines = await run(
      'on build -q touch build/x; ssh h2 mkdir -p p/build; on build ls build',
    );
    expect(lines).toEqual([expect.stringContaining("hides the node's own directory"), 'x']);
  });

  test('is refused elsewhere, and so is one of DSH_NODE_DIRS', async () => {
    const lines = await run(`mkdir ../q build; touch ../q/local build/local
      on ../q --fallback=local ls ../q || echo $?; DSH_NODE_DIRS=$PWD/build dsh -H h2 ls build || echo $?
      ssh h2 'test ! -e ${ROOT} && mkdir -p q/own'; on ../q ls ../q`);
    const refusal = (subject: string) =>
      `dsh: h2: ${subject} does not exist on the node; create it there, or exclude the node with -x`;
    expect(lines).toEqual([
      refusal('--node-dir /home/anna/q'),
      '125',
      refusal('/home/anna/p/build, of DSH_NODE_DIRS,'),
      '125',
      'own',
    ]);
  });

  test('is separate for each caller, and for nodes with the same home', async () => {
    const use = 'cd /tmp; dshctl trust anna@h2 >/dev/null; dsh -q -H anna@h2 --node-dir b';
    await run(`${use} touch b/x; ssh h2 tar c .local/share | ssh h3 tar x`);
    const ofBen = await hosts.fresh.run('h1', `${use} ls b`, { user: 'ben' });
    expect(ofBen).toMatchObject({ status: 0, stdout: '' });
    expect(await run(`${use} ls b; dsh -q -H h3 --node-dir b ls b`)).toEqual(['x']);
  });

  test.each([
    ['a parent', 'mkdir -p /tmp/p/b; chown ben /tmp/p'],
    ['a link', 'install -d -m 1777 /tmp/p; ln -s ~anna /tmp/p/b; chown -h ben /tmp/p/b'],
  ])('is refused if another user has planted %s', async (_, plant) => {
    await hosts.sudo('h2', `${plant}; install -d -o anna /tmp/own /tmp/own/b`);
    const lines =
      await run(`mkdir /tmp/p /tmp/own; cd /tmp/own; on b touch b/x; ssh h2 ls /tmp/own/b
      cd /tmp/p; on b true || echo $?`);
    expect(lines).toEqual(['x', expect.stringContaining('another user of the node'), '125']);
  });

  test("is below the node's XDG_DATA_HOME", async () => {
    await hosts.check(
      `ln -s /tmp 'my data'; echo 'export XDG_DATA_HOME=~/"my data/"' >.bashrc`,
      'h2',
    );
    const lines = await run(`XDG_DATA_HOME=~/other on build -q touch build/x
      ssh h2 'ls /tmp/dsh-storage/h2/*/files'; clean_storage >/dev/null; ssh h2 ls -A /tmp/dsh-storage/h2`);
    expect(lines).toEqual(['x']);
  });

  test.each([
    ['ro', 'Read-only file system'],
    ['nr_inodes=4', 'No space left on device'],
  ])('is refused in one line on a disk with %s', async (option, reason) => {
    await hosts.sudo('h2', `mkdir -p ${ROOT}; mount -t tmpfs -o ${option} t ${ROOT}`);
    const lines = await run(`on build true || echo $?; ssh h2 find ${ROOT} -mindepth 2`);
    await hosts.sudo('h2', `umount -l ${ROOT}`);
    expect(lines).toEqual([expect.stringContaining(reason), '125']);
  });

  test('is deleted only by name, and then starts afresh', async () => {
    const lines = await run(`on build -q --sh 'mkdir -p build/a/b; chmod 500 build/a'
      dshctl clean --force; dshctl clean h2:/home/anna || on build ls build
      dshctl clean h2:build/; dshctl clean; ssh h2 ls -A ${ROOT}/h2; dshctl clean h2:build || :
      on build --sh 'touch build/new; ls build'`);
    expect(lines).toEqual([
      `kept the storage for /home/anna/p/build; ${REMOVAL}`,
      expect.stringContaining("is not dsh's storage"),
      'a',
      `deleted h2:${ROOT}/h2/ID`,
      "dshctl: h2:build is not dsh's storage; dshctl clean lists the valid names",
      CREATED,
      'new',
    ]);
  });

  test.each([
    ['a command', 'on build -q bash job &'],
    ['its daemon', `on build -q --sh 'setsid -f bash job <&- >&- 2>&-'`],
  ])('is not deleted while %s uses it', async (_, start) => {
    const job = `for fd in {3..99}; do exec {fd}<&-; done
      touch began; until [ -e stop ]; do sleep 0.1; done`;
    const lines = await run(`echo '${job}' >job; ${start}
      wait_for test -e began; clean_storage || echo $?
      touch stop; wait; wait_for clean_storage 2>/dev/null`);
    const refusal = expect.stringContaining('a command is using it');
    expect(lines).toEqual([refusal, '1', `deleted h2:${ROOT}/h2/ID`]);
  });

  test('is kept and named by dshctl uninstall', async () => {
    const lines = await run(
      'on build -q touch build/x; dshctl uninstall; dshctl trust h2; on build ls build',
    );
    expect(lines).toContainEqual(expect.stringContaining(`kept the storage in ${ROOT}`));
    expect(lines.at(-1)).toBe('x');
  });
});
