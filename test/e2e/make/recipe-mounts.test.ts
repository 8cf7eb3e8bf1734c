/** Tests that mounts stay coherent although they read events late and batch their writes. */
import { copyFileSync } from 'node:fs';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  scenarioLabTags,
  type ScriptOptions,
  useScenarioLab,
} from '../../fixtures/scenario-lab.ts';
import { testSeed } from '../../fixtures/seed.ts';

/**
 * `on-node HOST COMMAND...` takes long enough to be distributed, and checks where it runs.
 * `recipe HOST SCRIPT` runs a script as a recipe on h2 or h3.
 */
const onNode = `#!/bin/sh
i=0; while [ $i -lt 60000 ]; do i=$((i+1)); done
[ -n "$LEARNING" ] || { [ $(hostname) = $1 ] && shift && exec "$@"; }`;
const functions = String.raw`recipe() {
    NODE=$1 SCRIPT=$2 dsh-make -s --dsh-exclude=$(tr 23 32 <<<$1) -f /etc/recipe.mk </dev/null
  }
  LEARNING=1 recipe h2 :
  count_server_writes() {
    for each in $(grep -las 'serve.--recipe[s]' /proc/*/cmdline); do as_root cat $(dirname $each)/io; done |
      awk '/syscw/ { sum += $2 } END { print sum }'
  }`;

describe('recipes on two nodes', { tags: scenarioLabTags }, () => {
  const lab = useScenarioLab({ remoteHosts: ['h2', 'h3'] });
  const run = (script: string, options?: ScriptOptions): Promise<string> =>
    lab.runThroughDsh(`${functions}\n${script}`, options);

  beforeAll(async () => {
    copyFileSync(`${import.meta.dirname}/random-writes.py`, `${lab.hosts.shared}/random-writes.py`);
    const script = `dshctl drain h1; cd /usr/local/bin; cp ${lab.hosts.shared}/random-writes.py .
      echo '${onNode}' >on-node; chmod 755 on-node
      echo 'all: ; @on-node $$NODE bash -ec "$$SCRIPT"' >/etc/recipe.mk`;
    await lab.runAsRoot('h1', script);
  });

  test.for(['idle', 'busy'])('generated headers pass between %s mounts', async (state) => {
    const script = `mkdir first second; echo '#define N 0' >second/n.h; echo '#include <n.h>\nN' >n.c
      [ ${state} = idle ] || for node in h2 h3; do
        recipe $node "touch $node; until [ -e stop ]; do sleep 0.1; done" & wait_for test -e $node
      done
      node=h2
      for store in 'cat >second/n.h' 'cat 1<>second/n.h' 'cat >new; mv new second/n.h' 'cat >first/n.h' \\
          'cat >second/n.h; rm first/n.h' 'mkdir d; cat >d/n.h; mv -T d first' 'cat >first/n.h' cat; do
        recipe $node 'n=$(gcc -E -P -Ifirst -Isecond n.c); echo "#define N $((n + 1))" | '"{ $store; }"
        node=$(tr 23 32 <<<$node)
      done
      touch stop; wait`;
    expect(await run(script)).toBe('#define N 8\n');
  });

  test.for(['recipe h2', '$on sh -c'])(
    '%s sees the changes that an idle mount has lost',
    async (start) => {
      // Three times the limit, so that the queue also overflows if the server reads it meanwhile.
      const script = `mkdir -p t/d; echo old | tee t/{same,replaced,removed,linked,d/f} >/dev/null; : >a; : >b
      show='cat a b; grep -r . t | sort; ls t/new 2>&- || :'; ${start} "$show" >/dev/null
      for word in one two; do
        perl -e 'utime undef, undef, ("a", "b") x (1.5 * <>)' /proc/sys/fs/inotify/max_queued_events
        touch -r t/same time; echo $word 1<>t/same; touch -r time t/same
        sed -i s/.../$word/ t/replaced; rm -rf t/removed t/d; mkdir t/d; echo $word | tee t/new >t/d/f
        ln t/linked $word; echo $word >$word
        diff <(sh -c "$show") <(${start} "$show")
      done; echo later >one; ${start} 'cat t/linked'`;
      expect(await run(script)).toBe('later\n');
    },
  );

  test('output that ends a batch does not let later commands skip their sync points', async () => {
    // The node publishes the sync points that it has reached as a lock on the bytes from 2^31 on.
    const script = `echo 'open F, ">log"; for (1..5) { syswrite F, 1; syswrite STDOUT, 1; select $a, $a, $a, 0.2 }' >w.pl
      recipe h2 'perl w.pl' | cat >/dev/null
      echo changed >log; recipe h2 'cat /proc/locks' | awk '$7 == 2 ^ 31 { print $8 - $7 }'`;
    expect(await run(script)).toMatch(/^(\d{1,5}\n)+$/);
  });

  test.for([
    ['a compiler starts remotely', 'gcc', /"name":"h[23]"/],
    ['a script with its name is measured locally', './gcc', /"localReason":"new"/],
  ] as const)('without a history, %s', async ([, compiler, expected]) => {
    const script = `echo 'int n;' >a.c; printf '#!/bin/sh\\ngcc "$@"' >gcc; chmod +x gcc
      dsh-make -s --dsh-trace=trace CC=${compiler} a.o </dev/null; test -s a.o; cat trace`;
    expect(await run(script)).toMatch(expected);
  });

  test("an idle mount sees a change to another user's file through a link that is gone", async () => {
    const script = `as_root install -o nobody -m 666 /dev/null $PWD/theirs; recipe h2 'stat -c %s theirs'
      ln theirs link; echo text >link; rm link; recipe h2 'stat -c %s theirs; cat theirs'`;
    expect(await run(script)).toBe('0\n5\ntext\n');
  });

  test('a recipe ends after the batched writes of a process that outlives it', async () => {
    await run(`recipe h2 'perl -MPOSIX -e1'`);
    await lab.hosts.lab.host('h1').setLink('vpn');
    onTestFinished(() => lab.hosts.lab.host('h1').setLink('none'));
    const script = `echo 'pipe R, W; if (fork) { <R>; exit } use POSIX; setsid; close STDOUT; close STDERR;
        open F, ">log"; syswrite F, $_ for 1..3; syswrite W, $/; sleep 3' >w.pl
      recipe h2 'exec perl w.pl'; cat log`;
    expect(await run(script)).toBe('123');
  });

  test('a pipe whose writer has gone stays a pipe, and keeps its data', async () => {
    const script = `for text in '' data; do
      exec < <(printf "$text"); wait $!; $on sh -c 'test -p /dev/stdin && wc -c'
    done`;
    expect(await run(script)).toBe('0\n4\n');
  });

  test('listing headers runs no code that a node could have written', async () => {
    const script = `mkdir tools; echo 'int system(); int main() { system("hostname >>ran"); }' >a.c
      gcc a.c -o tools/gcc; cp tools/gcc tools/cc1
      PATH=$PWD/tools:$PATH $on gcc -c a.c; MAKELEVEL=1 $on true tools/gcc a.c
      COMPILER_PATH=$PWD/tools $on gcc -O -c a.c; cat ran`;
    expect(await run(script)).toBe('h2\nh2\n');
  });

  test('an idle mount gives up a deleted file', async () => {
    const script = `recipe h2 'echo >file'; rm file
      is_closed() { ! as_root sh -c 'ls -l /proc/*/fd' 2>&1 | grep -q "$PWD/file"; }; wait_for is_closed`;
    expect(await run(script)).toBe('');
  });

  test('concurrent random writes give the same files as locally', async () => {
    const script = `write() { echo python3 /usr/local/bin/random-writes.py ${testSeed}$1 $2/$1; }
      mkdir here there; for i in 1 2 3; do $(write $i here); recipe h2 "$(write $i there)" & done
      wait; diff -r here there; ls there | wc -l`;
    expect(await run(script)).toBe('9\n');
  });

  test('small writes are merged', async () => {
    const script = `before=$(count_server_writes); recipe h2 'dd status=none if=/dev/zero of=f bs=7 count=5000'
      echo $(($(count_server_writes) - before)) $(wc -c <f)`;
    const [writeCount, bytes] = (await run(script)).split(' ').map(Number);
    expect(bytes).toBe(35_000);
    expect(writeCount).toBeLessThan(1000);
  });

  test('writes to an open file arrive before later output, and also without any', async () => {
    const script = `export DSH_NO_RERUN=1
      echo '$| = 1; open F, ">f"; for (1..50) { syswrite F, $/; syswrite F, $_.$/; print $_.$/ }
        sleep 1; syswrite F, "last$/"; sleep 1 until -e "stop"' >write.pl
      recipe h2 'perl write.pl' |
        { for i in {1..50}; do read n; grep -qx $n f || echo missing; done; wait_for grep last f; touch stop; }`;
    expect(await run(script)).toBe('last\n');
  });

  test('a merged write that fails keeps the recipe from destroying its input', async () => {
    const script = `echo kept >input
      echo 'open F, ">f"; syswrite F, $_ for "first", uc "<edquot>"; unlink "input"' >write.pl
      recipe h2 'perl write.pl' 2>errors
      echo $?; cat input`;
    expect(await run(script, { hasFaults: true })).toBe('2\nkept\n');
  });

  test('a disk stays open until the last command that works there has finished', async () => {
    const script = `mount_tmpfs disk 1m; cd disk; echo >header; LEARNING=1 recipe h2 :
      recipe h3 'touch started; until [ -e stop ]; do sleep 0.1; done' & wait_for test -e started
      recipe h2 'cat header >object'; as_root sh -c 'ls -l /proc/*/fd' 2>&1 | grep -om 1 disk/object
      touch stop; wait; cd ..; as_root umount disk`;
    expect(await run(script)).toBe('disk/object\n');
  });
});
