/** Checks that a build recovers from the loss of a node, or fails as it should. */
import { execaSync } from 'execa';
import { expect, test } from 'vitest';
import { signalProcess } from '../../../../tools/lab/process-table.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/**
 * Each recipe runs `sh job NAME.o`, which runs the script NAME. There, `hang` blocks forever on a node
 * that is listed in the file `doomed`, after leaving a mark that the command has got that far.
 */
const setup = String.raw`cat >job <<'END'
hang() { if grep -q $(hostname) doomed; then : >$target.$(hostname); exec sleep 600; fi; }
target=$1
. ./$(basename $1 .o)
END
printf '%%.o: ; @sh job $@\n' >Makefile
echo 'i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done' >warm
echo h2 >doomed
# Forget the costs of earlier tests' commands.
rm -f /var/tmp/dsh-$UID/history
dsh-make warm.o`;

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const make = 'DSH_LEASE=3 dsh-make -j20 -k';

  /** Creates the scripts, and makes sure that their recipe commands start on h2. */
  async function prepare(scripts: Readonly<Record<string, string>>): Promise<string[]> {
    const files = Object.entries(scripts).map(
      ([name, text]) => `cat >${name} <<'END'\n${text}\nEND`,
    );
    await lab.check(`${setup}\n${files.join('\n')}`);
    await lab.drain('h1', 'h3');
    return Object.keys(scripts).map((name) => `${name}.o`);
  }

  async function waitForHangs(targets: readonly string[], node = 'h2'): Promise<void> {
    for (const target of targets) await lab.waitForFile(`${target}.${node}`);
  }

  test('a clean build has identical objects after a node disappears', {
    tags: ['make', 'gcc', 'libc6-dev'],
  }, async () => {
    await lab.check(String.raw`for i in $(seq 12); do seq 60 | sed "s/.*/int f$i""_&(int x) { return x * &; }/" >$i.c; done
      echo 'int main(void) { return 0; }' >>1.c
      cat >Makefile <<'END'
program: $(patsubst %.c,obj/%.o,$(wildcard *.c)) ; @cc -o $@ $^
obj/%.o: %.c ; @echo CC $@; mkdir -p obj; cc -O2 -MD -c -o $@ $<; [ $$(hostname) != h2 ] || { : >$@.hung; sleep 600; }
END
      rm -f /var/tmp/dsh-$UID/history; dsh-make obj/1.o; make; md5sum program obj/* >sums; rm -r program obj`);
    await lab.drain('h1', 'h3');
    const build = lab.run(make);
    await Promise.race([build, lab.check('wait_for compgen -G "obj/*.hung"')]);
    await lab.host('h2').cut();
    await lab.check('dshctl resume h1; dshctl resume h3');

    const { status, stdout, stderr } = await build;
    expect({ status, stderr }).toEqual({
      status: 0,
      stderr: expect.stringMatching(/h2: .*retrying/),
    });
    expect(stdout.match(/^CC /gm)).toHaveLength(12);
    await lab.check('md5sum --quiet -c sums; make -q; [ -z "$(find /tmp -name "cc*")" ]');
  });

  test('only the recipe commands that can be rolled back are rerun', {
    tags: ['make'],
  }, async () => {
    const targets = await prepare({
      appends: 'echo one >>$1; echo warning >&2; hang; echo two >>$1',
      renames: 'mkdir tmp && echo one >tmp/file && mv tmp final && hang && cp final/file $1',
      changes: 'echo one >$1; echo more >>existing; hang',
      shares: 'echo one >$1; echo first >>log; hang',
      lends: ': >open; hang',
      mkdirs: 'mkdir -p out && hang && : >out/a && : >$1',
      disabled: 'echo one >$1; hang',
      scratch: 'echo one >$1; ls /mnt/; hang',
      bystander: 'echo one >$1; hang',
    });
    await lab.check(`echo old >existing
      echo 'disabled.o: export DSH_NO_RERUN = 1' >>Makefile
      echo 'scratch.o: export DSH_NODE_DIRS = /mnt' >>Makefile
      echo 'bystander.o: export DSH_NODE_DIRS = /srv' >>Makefile`);
    const build = lab.run(`${make} ${targets.join(' ')} </dev/null`);
    await waitForHangs(targets);
    // This recipe is the first of its kind, so it runs locally, without the agent's knowledge.
    const neighbor = lab.run(`echo 'b: ; @mkdir -p out; exec 3>>open; touch ready; cd out; \
      until [ -e ../end ]; do sleep 0.1; done; : >b' | ${make} -f -`);
    await lab.check('echo second >>log; wait_for test -e ready');
    await lab.reboot('h2');

    const { status, stderr } = await build;
    expect(status).toBe(2);
    await lab.check('touch end');
    expect(await neighbor).toMatchObject({ status: 0 });
    expect(stderr).toMatch(
      /not rerun because it has changed \S+\/existing, which it did not create/,
    );
    expect(stderr).toMatch(/not rerun because another process is using \S+\/open/);
    expect(stderr).toMatch(/not rerun because another process has changed \S+\/log/);
    expect(stderr).toMatch(/not rerun because dsh cannot tell what it has changed in \/mnt/);
    expect(await lab.check('echo *.o; cat appends.o renames.o existing log; ls final')).toBe(
      'appends.o bystander.o mkdirs.o renames.o\none\ntwo\none\nold\nmore\nfirst\nsecond\nfile',
    );
  });

  test('a recipe command that has connected or locked is not rerun', {
    tags: ['make', 'gcc', 'ccache'],
  }, async () => {
    // The hosts lack ccache, and may run another release, so it brings its libraries.
    const { shared } = lab.hosts;
    execaSync('sh', ['-c', 'cp $0 $(ldd $0 | grep -o "/[^ ]*") $1', '/usr/bin/ccache', shared]);
    await lab.check(`mkdir bin; cp ${shared}/{ccache,*.so*} bin; echo 'int a;' >a.c`);
    const connect = (path: string): string => `bash -c ': </dev/${path}' && hang`;
    const targets = await prepare({
      remote: connect('tcp/h1/8123'),
      unforwarded: connect('tcp/h1/8123'),
      loopback: connect('tcp/127.0.0.1/8123'),
      unix: `perl -MIO::Socket -e '$s = IO::Socket::UNIX->new(Local => "s", Listen => 1);
        IO::Socket::UNIX->new("s") or die' && hang`,
      file: 'flock lock true; hang',
      directory: 'flock . true; hang',
      lookup: `getent ahosts h3; id; ${connect('tcp/h3/53')}; ${connect('udp/h3/80')}; : >$1`,
      plain: 'hang; : >$1',
      cached: 'CCACHE_DIR=cache bin/ld-* --library-path bin bin/ccache gcc -c a.c -o $1 && hang',
    });
    await lab.check(`echo 'unforwarded.o plain.o: export DSH_LOCALHOST = node' >>Makefile
      perl -MIO::Socket -e '$s = IO::Socket::INET->new(LocalPort => 8123, Listen => 9) or die;
        fork or sleep 600' &>/dev/null`);
    const build = lab.run(`${make} ${targets.join(' ')} </dev/null`);
    await waitForHangs(targets);
    await lab.host('h2').cut();

    const { stderr } = await build;
    expect(
      stderr.match(/not rerun because it had made a network connection/g),
      stderr,
    ).toHaveLength(4);
    expect(stderr.match(/not rerun because it had taken a lock/g)).toHaveLength(2);
    expect(await lab.check('echo *.o'), stderr).toBe('cached.o lookup.o plain.o');
  });

  test('a recipe command that is lost twice runs locally', {
    tags: ['make'],
  }, async () => {
    const targets = await prepare({ poison: 'echo start; hostname >>$1; hang; echo end' });
    await lab.check('echo h3 >>doomed');
    const build = lab.run(`${make} poison.o`);
    await waitForHangs(targets);
    await lab.check('dshctl resume h3');
    await lab.host('h2').cut();
    await waitForHangs(targets, 'h3');
    await lab.host('h3').cut();
    expect(await build).toMatchObject({ status: 0, stdout: 'start\nend\n' });
    expect(lab.readFile('poison.o')).toBe('h1\n');
  });

  test('a rerun duplicates no value, and loses no input', {
    tags: ['make'],
  }, async () => {
    const targets = await prepare({
      value: 'echo one; hang; echo two',
      differs: 'hostname; hang',
      nested: 'hostname; hang',
      file: 'read x; hang; echo $x >$1',
      pipe: 'echo >ready; read x; hang; echo $x >$1',
      terminal: 'echo one; hang; echo two',
    });
    const evaluate = (name: string): string =>
      `echo 'all: ; @echo $(shell $(MAKE) -s ${name}.o) $(.SHELLSTATUS)' | ${make} -f -`;
    const builds = Promise.all([
      lab.run(evaluate('value')),
      lab.run(evaluate('differs')),
      lab.run(`echo 'all: ; @echo $(shell dsh-make -s nested.o)' | ${make} -f -`),
      lab.run(`seq 2 >input; { ${make} file.o; cat file.o -; } <input`),
      lab.run(`{ wait_for test -e ready; echo line; } | ${make} pipe.o`),
      lab.run(`mkfifo keys; script -qec '${make} terminal.o' /dev/null <>keys`),
    ]);
    await waitForHangs(targets);
    await lab.host('h2').cut();

    const [value, differs, nested, file, pipe, terminal] = await builds;
    expect(value.stdout).toBe('one two 0\n');
    expect(differs.stdout).toMatch(/^h[13] 0\n$/);
    expect(nested.stdout).toMatch(/^h[13]\n$/);
    expect(file).toMatchObject({ status: 0, stdout: '1\n2\n' });
    expect(pipe).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('it may have read input'),
    });
    expect(terminal).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^one\r\n(dsh: .*\r\n)+two\r\n(dsh-make: .*\r\n)+$/),
    });
  });

  test.for([
    ['the runner', 'h2', /dshexec-serve --serve/, 0],
    ['the remote filesystem', 'h2', /dsh-files mount/, 0],
    ['the file server', 'h1', /dsh-files serve/, 2],
  ] as const)('%s is killed', { tags: ['make'] }, async ([, host, pattern, status]) => {
    const targets = await prepare({ appends: 'echo one >>$1; hang; echo two >>$1' });
    const build = lab.run(`${make} appends.o`);
    await waitForHangs(targets);
    // The children that these programs fork have the same command line.
    const [victim] = lab.listProcesses(host).filter(({ commandLine }) => pattern.test(commandLine));
    signalProcess(victim!, 'SIGKILL');
    const result = await build;
    expect(result.status, result.stderr).toBe(status);
    expect(lab.readFile('appends.o')).toBe(status === 0 ? 'one\ntwo\n' : undefined);
  });

  test('--retry falls back to the local node', async () => {
    await prepare({ plain: 'hang; hostname; cat' });
    const command = lab.run('{ wait_for test -e go; echo input; } | dsh --retry 1 sh job plain.o');
    await waitForHangs(['plain.o']);
    await lab.check('dshctl resume h1');
    await lab.reboot('h2');
    await lab.check('wait_for sh -c "dshctl jobs | grep -q \'h1.*plain\'"; touch go');
    expect(await command).toMatchObject({ status: 0, stdout: 'h1\ninput\n' });
  });
}
