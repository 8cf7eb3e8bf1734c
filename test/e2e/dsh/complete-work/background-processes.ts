/** Checks that dsh waits for a command's background processes as ssh does, and kills none silently. */
import { beforeEach, expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** Defines the tests. */
export default function defineTests({ check, run }: BareHosts): void {
  beforeEach(async () => {
    await check(`dshctl up h2; mkdir project; cd project; git init -q
      echo 'seq 400000 | tee >(sort | xz -1 >"$1") >/dev/null' >compress.sh`);
  });

  test('a process substitution finishes its output, however the command runs', async () => {
    const script = `cd project; lines() { xz -d <$1 | wc -l; }
      dsh -qH h2 bash compress.sh a; lines a
      dsh -H h2 bash compress.sh b >/dev/null 2>&1; lines b
      dsh -qH h2 --sync bash compress.sh c; lines c
      for node in h1 h2; do
        dsh -qH $node --cpus 1 bash compress.sh d$node; lines d$node
        dshctl wait $(dsh -q --detach -H $node bash compress.sh e$node); lines e$node
      done`;
    expect((await check(script)).split('\n')).toEqual(Array.from({ length: 7 }, () => '400000'));
  });

  test('a process with redirected output keeps its files after the command', async () => {
    const script = `cat >job <<'END'
exec 3>held 9>lock; flock 9; echo early >&3; : >ready
until [ -e go ]; do sleep 0.05; done
echo late >&3; echo late; exec 3>&-; echo new >created
END
      dsh -H h2 --sh 'nohup sh job >log 2>&1 & until [ -e ready ]; do sleep 0.05; done'
      dsh -H h2 true; flock -n lock true || echo locked
      touch go; flock lock cat held log created`;
    expect(await check(script)).toBe('locked\nearly\nlate\nlate\nnew');
  });

  test('a process that dsh may not inspect is awaited only while the output is open', async () => {
    const hidden = `perl -e 'syscall 157, 4, 0; open F, ">ready"; sleep shift; print "late"'`;
    const script = `cat >job <<'END'
rm -f ready; ${hidden} $1 & until [ -e ready ]; do sleep 0.05; done
END
      dsh -qH h2 sh job 1; dsh -qH h2 --sh 'sh job 1000 >/dev/null 2>&1'`;
    expect(await check(script)).toBe('late');
  });

  test('dshctl kill and SIGTERM end the wait with a status other than 0', async () => {
    const script = `for stop in 'dshctl kill --all >/dev/null' 'kill $!'; do
        dsh -H h2 --sh 'sleep 1000 &' 2>log & wait_for grep -qs 'waiting for .*sleep' log
        eval "$stop"; wait $!; echo $? $(ssh h2 pgrep -cxu anna sleep); rm log
      done`;
    expect((await run(script)).stdout).toBe('143 0\n143 0\n');
  });

  test('a bounded command leaves nothing behind, and says so even with -q', async () => {
    const script = `export DSH_GRACE=0.3; job='sleep 1000 &'
      count() { echo $1 $(grep -c 'terminating .*left running: sleep' log) $(ssh $node pgrep -cxu anna sleep); }
      for node in h1 h2; do
        for option in '--cpus 1' '--timeout 1h'; do dsh -qH $node $option --sh "$job" 2>log; count $?; done
        id=$(dsh -q --detach -H $node --sh "$job"); dshctl wait $id 2>/dev/null; status=$?
        dshctl logs $id >log; count $status
        dsh -qH $node --cpus 1 --sh 'sleep 1000 >/dev/null 2>&1 &' 2>log; count $?
      done`;
    const statuses = ['122 1 0', '122 1 0', '122 1 0', '0 1 0'];
    expect((await run(script)).stdout.trim().split('\n')).toEqual([...statuses, ...statuses]);
  });

  test("reading a node's login environment leaves none of its profile's processes", async () => {
    await check(`echo 'sleep 1000 &' >>.profile`, 'h2');
    const script = 'dsh -qH h2 --no-mount true; ssh h2 pgrep -cxu anna sleep || :';
    expect(await check(script)).toBe('0');
  });

  test('a remote recipe leaves nothing behind', async () => {
    // dsh-make runs the first command of a kind locally, to measure it.
    const script = String.raw`printf '%%.o: ; @sh job\n' >Makefile
      echo 'i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done' >job; dsh-make warm.o >/dev/null
      echo 'hostname; [ $(hostname) = h1 ] || sleep 1000 &' >job; dshctl drain h1 >/dev/null; dsh -H h2 true
      DSH_GRACE=0.3 dsh-make a.o; ssh h2 pgrep -cxu anna sleep || :`;
    expect(await check(script)).toMatch(/h2\n.*terminating .*: sleep \(\d+\).*\n0$/s);
  });
}
