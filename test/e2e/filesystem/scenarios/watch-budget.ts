/**
 * Tests that a user's file servers together use at most half of the inotify limits, and stay correct
 * at that bound. The real limits are system-wide, so files with lower values are mounted over them.
 */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ScenarioLab } from '../../../fixtures/scenario-lab.ts';

const limits = '/proc/sys/user/max_inotify';

/** Defines the tests. */
export default function testWatchBudget(lab: ScenarioLab): void {
  async function run(script: string): Promise<string> {
    const output = await lab.runThroughDsh(`${functions}\n${script}`, { user: 'ben' });
    return output.replaceAll(/^dsh: .*raise fs\.inotify.*\n/gm, '');
  }

  beforeAll(() =>
    lab.runAsRoot(
      'h1',
      `echo 400 >/run/watches; mount --bind /run/watches ${limits}_watches
      echo 6 >/run/instances; mount --bind /run/instances ${limits}_instances`,
    ),
  );
  afterAll(() => lab.runAsRoot('h1', `umount ${limits}_watches ${limits}_instances`));

  test('commands on several nodes stay within the share, and see every local change', async () => {
    const script = `make_tree 200; mkdir links in
      (cd in; via a sh -c 'touch up; until [ -e down ]; do sleep 0.1; done; basename $(/bin/pwd -P)') &
      wait_for test -e in/up
      for round in 1 2; do
        for agent in a b c; do
          via $agent grep -r . tree | sort | cmp - <(grep -r . tree | sort)
          [ $(watches | wc -l) -le 200 ] || echo too many watches
        done
        [ $round = 2 ] || python3 -c 'import os
for i in range(200):
    if i % 2: os.link(f"tree/{i}/f", f"links/{i}"); open(f"links/{i}", "w").write("new")
    else: os.rename(f"tree/{i}/f", f"tree/{i}/g")'
      done; touch in/down; wait $!; echo $?`;
    expect(await run(script)).toBe('in\n0\n');
  });

  test('new files and directories are cached at the bound, and a later server gets its part', async () => {
    const script = `mkdir flat; seq 300 | split -l 1 - flat/; echo text >last
      via a cat flat/* last >/dev/null; watches | grep -c "$(inode_of last)"
      make_tree 200; via a find tree >/dev/null
      is_cached() { via $1 ls $2/{0..29}/f >/dev/null; [ $(watches | grep -cf <(inode_of $2/*)) = 30 ]; }
      mkdir a b; mkdir {a,b}/{0..29}; touch {a,b}/{0..29}/f
      wait_for is_cached a a; via a cat flat/* >/dev/null; wait_for is_cached b b`;
    expect(await run(script)).toBe('1\n');
  });

  test('files that lose their watches are not transferred again', async () => {
    const script = `mkdir flat; head -c 6M /dev/urandom | split -b 20k - flat/
      count_sent() { grep eth0 /proc/net/dev | { read -a field; echo \${field[9]}; }; }
      for round in 1 2; do start=$(count_sent); via a cksum flat/* | cmp - <(cksum flat/*); done
      echo $(($(count_sent) - start))`;
    expect(Number(await run(script))).toBeLessThan(1_000_000);
  });

  // The file server distrusts a ctime for four seconds.
  test.for([0, 5])(
    'an unwatched listing is current despite a restored mtime (age %i s)',
    async (age) => {
      await lab.runAsRoot('h1', 'echo 2 >/run/watches');
      onTestFinished(async () => void (await lab.runAsRoot('h1', 'echo 400 >/run/watches')));
      const script = `mkdir d; touch -d @1 d/a d; sleep ${age}; via a ls -m d
      touch -d @1 d/b d; via a ls -m d
      rm d/a; via a test -d d; touch -d @1 d; via a ls -m d`;
      expect(await run(script)).toBe('a\na, b\nb\n');
    },
  );

  test('a server beyond the instances is correct, says so once, and takes over from one that crashes', async () => {
    const script = `via a true; first=$(servers); via b true; via c true
      for text in one two; do echo $text >file; via d cat file; done 2>notices; grep -c max_user_instances notices
      watches | grep -c "$(inode_of file)"; kill -KILL $first
      has_taken_over() { via d cat file >/dev/null; watches | grep -q "$(inode_of file)"; }
      wait_for has_taken_over`;
    expect(await run(script)).toBe('one\ntwo\n1\n0\n');
  });
}

/**
 * `via NAME COMMAND...` runs a command through an agent of its own, with its own file server. That
 * server's descriptor 5 is an inotify instance of the agent.
 */
const functions = String.raw`install -d -m 700 /tmp/dsh-$UID
via() { DSH_AGENT=/tmp/dsh-$UID/agent-$1 $on "${'$'}{@:2}"; }
instances() { for pid in $(servers); do as_root find /proc/$pid/fd -lname '*inotify' ! -name 5 2>/dev/null; done; }
watches() { as_root grep -hs ^inotify /dev/null $(instances | sed s/fd/fdinfo/); }
inode_of() { printf ' ino:%x \n' $(stat -c %i "$@"); }
make_tree() { mkdir -p $(seq -f tree/%g 0 $(($1 - 1))); for each in tree/*; do echo old >$each/f; done; }
stop_agents; trap stop_agents EXIT`;
