/**
 * Tests that a node which holds a directory's listing still sees every change. Each script first
 * looks up one name, which fetches the listing, and then changes names that the node has never used.
 */
import { describe, expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testDirectoryCache(lab: ScenarioLab): void {
  lab.compare(scenarios);
  describe('in a system directory', () => {
    lab.compare([localChanges], { parent: '/opt' });
  });

  test('a lookup that waits for an invalidation during an outage can be killed', async () => {
    const result = lab.runThroughDsh(`shared=${lab.hosts.shared}; ${lookUpBesideReader}`);
    // Only the node's packets are lost, so the invalidation arrives, and waits for the READ.
    await lab.runAsRoot(
      'h2',
      `cd /dev/shm; poll() { for _ in {1..300}; do "$@" && return; sleep 0.1; done; return 1; }
      poll test -s searcher -a -s reader; route="blackhole $(getent hosts h1 | cut -d' ' -f1)"
      echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter
      trap 'ip route del $route; rm -f searcher reader go' EXIT; ip route add $route; touch go
      poll grep -q '^State:.D' /proc/$(<reader)/status; touch ${lab.hosts.shared}/reading; sleep 2
      kill -KILL $(<searcher); poll test ! -e /proc/$(<searcher)`,
    );
    expect(await result).toMatch(/^137\n/);
  });
}

const lookUpBesideReader = `head -c 30M /dev/zero >big; export DSH_NODE_DIRS=/dev/shm
  $on bash -c 'test -e 0; echo $$ >/dev/shm/searcher; while ! test -e $((++i)); do read -t 0.05 <> <(:); done' &
  searcher=$!
  $on python3 -IS -c "import os, time
f = os.open('big', 0); os.read(f, 1); open('/dev/shm/reader', 'w').write(str(os.getpid()))
while not os.path.exists('/dev/shm/go'): time.sleep(0.05)
os.pread(f, 1, 20 << 20)" &
  wait_for test -e $shared/reading; touch big; wait $searcher || echo $?; wait`;

const localChanges: Scenario = {
  title: 'local changes to listed names are visible, whether or not they were looked up',
  script: `q=$PWD; cd; echo 1 | tee $q/grown $q/removed $q/moved >$q/replaced; ln -s a $q/link
    $on test -e $q/missed
    (cd $q; echo 2 >>grown; rm removed; touch missed new; mv moved replaced; ln -sfn b link)
    $on sh -c "stat -c %s $q/grown $q/missed $q/new; readlink $q/link
      test -e $q/removed || test -e $q/moved || ls $q"`,
  expected: '4\n0\n0\nb\ngrown\nlink\nmissed\nnew\nreplaced\n',
};

const scenarios: readonly Scenario[] = [
  localChanges,
  {
    title: 'a change through a hard link in an unused directory is visible',
    script: `elsewhere=$(mktemp -d ~/XXXXXX); echo 1 >f; $on test -e missed
      ln f $elsewhere/g; echo 2 >>$elsewhere/g; $on stat -c '%s %h' f`,
    expected: '4 2\n',
  },
  {
    title: 'a missing name appears after so many changes that the listing is revoked',
    script: `$on test -e missed; touch $(seq 1500); touch missed; $on sh -c 'ls missed 1500; ls | wc -l'`,
    expected: '1500\nmissed\n1501\n',
  },
  {
    title: 'a listed subdirectory can be renamed and changed before its first use',
    script: `mkdir -p a/b/c; echo 1 >a/b/c/f; $on test -e a/missed
      mv a z; rm z/b/c/f; echo 2 >z/b/c/g; $on sh -c 'test -e z/b/c/f || cat z/b/c/g'`,
    expected: '2\n',
  },
  // On a separate disk, the file server closes its descriptors between commands.
  {
    title: 'a file stays readable if its other hard link becomes unreachable',
    script: `mount_tmpfs disk 8m; cd disk; mkdir a b; echo 1 >a/f; ln a/f b/f; $on cat a/f b/f
      chmod 0 a; echo 2 >b/f; $on cat b/f; chmod 755 a; chmod 0 b; echo 3 >a/f; $on cat a/f`,
    expected: '1\n1\n2\n3\n',
  },
  {
    title: 'changes below an unsearchable directory show once it is searchable again',
    script: `mount_tmpfs disk 8m; top=$PWD/disk; mkdir -p disk/a/b; echo 1 | tee disk/a/b/{f,g} >/dev/null
      $on cat disk/a/b/{f,g}; (cd disk/a/b; chmod 0 $top/a; echo 2 >f; rm g); $on true
      chmod 755 disk/a; $on sh -c 'cd disk/a/b; cat f; test -e g || ls'`,
    expected: '1\n1\n2\nf\n',
  },
  {
    title: 'a listed file that is replaced between its open and its first read keeps its content',
    script: `mount_tmpfs disk 8m; cd disk; echo old >f; echo new >g; $on test -e missed
      { wait_for test -e ready; mv g f; echo; } | $on sh -c 'exec 3<f; : >ready; read _; cat - f <&3'`,
    expected: 'old\nnew\n',
  },
  {
    title: 'the names that a command creates, renames and removes agree with its listing',
    script: `touch old; $on sh -c 'test -e new; mkdir d; mv old d/new; ln d/new new; mv new d/new 2>&-
      rm d/new; ls . d; test -e old || test -e d/new || echo gone'`,
    expected: '.:\nd\nnew\n\nd:\ngone\n',
  },
  {
    title: 'a missing name gives the same error as locally',
    script: `mkdir closed; chmod 444 closed; $on sh -c 'ls closed; test -e missed'
      for name in closed/missed $(printf %0256d 0); do $on stat $name 2>&1 | sed 's/.*: //'; done`,
    expected: 'Permission denied\nFile name too long\n',
  },
  {
    title: 'a directory that is too large for its first lookup is still searched correctly',
    script: `touch $(seq 5000); $on sh -c 'for i in $(seq 4901 5100); do test -e $i && echo; done | wc -l'
      touch 5100; rm 1; $on sh -c 'test -e 1 || ls 5100'`,
    expected: '100\n5100\n',
  },
  {
    title: 'a local process and a remote one can race to create the same files',
    script: `fill='until [ -e go ]; do :; done; for i in $(seq 300); do echo >>$i || exit; done'
      $on sh -c "touch ready; $fill" & wait_for test -e ready; touch go; sh -c "$fill"; wait $!
      cat [0-9]* | wc -l`,
    expected: '600\n',
  },
];
