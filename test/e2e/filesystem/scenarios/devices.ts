/** Tests that each of the caller's filesystems is a mount with its own device number. */
import { beforeAll, describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testDevices(lab: ScenarioLab): void {
  lab.compare([...scenarios, ...sandboxScenarios]);
  describe('below a system directory', () =>
    lab.compare(scenarios.slice(0, 1), { parent: '/opt' }));
  describe('rare cases', { tags: ['btrfs-progs', 'bindfs', 'loop-devices'] }, () => {
    beforeAll(async () => {
      for (const name of ['mkfs.btrfs', 'btrfs', 'bindfs']) await lab.addProgram(name);
    });
    lab.compare(rareScenarios);
  });
  describe('as root', () => {
    lab.compare(scenarios, { parent: '/opt', user: 'root' });
  });
}

/** Replaces the first word of each line with a number that counts the distinct words. */
const numberDevices = `perl -pe 's/\\S+/$seen{$&} ||= ++$count/e'`;

const scenarios: readonly Scenario[] = [
  {
    title: 'rm, find and du stay on one filesystem',
    script: `for name in rm find du; do
        mount_tmpfs $name/in/disk 1m; head -c 500000 /dev/zero >$name/in/disk/precious
      done
      $on rm -rf --one-file-system rm 2>&1; ls rm/in/disk
      $on find find -xdev; $on du -x --inodes du`,
    expected: `rm: skipping 'rm/in/disk', since it's on a different device
precious
find
find/in
find/in/disk
1\tdu/in
2\tdu
`,
  },
  {
    title: 'files with equal inode numbers are distinct, and cannot be renamed or linked across',
    script: `for name in a b; do mount_tmpfs $name 1m; echo $name >$name/f; done
      stat -c %i a/f b/f | uniq | wc -l
      $on sh -c 'cp a/f b/f; cat b/f; ln a/f b/g; perl -e "rename(q(a/f), q(b/g)) or print qq(\\$!\\n)"
        mv a/f b/g; ls a b' 2>&1`,
    expected: `1
a
ln: failed to create hard link 'b/g' => 'a/f': Invalid cross-device link
Invalid cross-device link
a:

b:
f
g
`,
  },
  {
    title: 'the first access may cross several mounts, hold a lock or send no request',
    script: `for path in a a/b a/b/c/d path made into; do mount_tmpfs $path 1m; done; echo deep >a/b/c/d/f
      $on python3 -c 'import os
print(open("a/b/" + "c/d/f").read(), end="")
print(os.fstat(os.open("path", os.O_PATH)).st_dev != os.stat(".").st_dev, flush=True)
os.system("mkdir -p made/x sub; touch sub/moved; mv sub/moved into; ls into")'
      $on stat -c '%d %n' made/x made a a/b a/b/c a/b/c/d/../.. a/b/c/d | ${numberDevices}`,
    expected:
      'deep\nTrue\nmoved\n1 made/x\n1 made\n2 a\n3 a/b\n3 a/b/c\n3 a/b/c/d/../..\n4 a/b/c/d\n',
  },
  {
    title: 'a bind mount has the device of its source, and is a mount point',
    script: `mount_tmpfs disk 1m; mkdir -p disk/{part,back} bound near same
      as_root mount --bind disk/part bound; as_root mount --bind near disk/back
      as_root mount --bind near same; mount_tmpfs bound/inner 2m; mount_tmpfs same/inner 3m
      $on stat -c '%d %n' . disk bound disk/back same bound/inner same/inner | ${numberDevices}
      $on sh -c 'for path in disk bound same near; do mountpoint $path; done
        df --output=size,target bound/inner same/inner | sed "1d; s|$PWD/||; s/^ *//"'`,
    expected: `1 .
2 disk
2 bound
1 disk/back
1 same
3 bound/inner
4 same/inner
disk is a mountpoint
bound is a mountpoint
same is a mountpoint
near is not a mountpoint
2048 bound/inner
3072 same/inner
`,
  },
  {
    title: 'mounts come and go while a command runs, and can be removed after it',
    script: `mkfifo steps; $on bash -c 'mkdir -p new/disk
        for step in 1 2 3 4; do
          [ $(stat -c %d new/disk/) = $(stat -c %d .) ] && echo same || echo other
          touch step$step; read
        done' <steps &
      exec 3>steps
      wait_for test -e step1; mount_tmpfs new/disk 1m; echo >&3
      wait_for test -e step2; as_root umount -l new/disk; echo >&3
      wait_for test -e step3; mount_tmpfs new/disk 1m; echo >&3
      wait_for test -e step4; echo >&3; wait $!
      mv new moved; $on mountpoint moved/disk; (cd moved/disk; $on touch file)
      as_root umount moved/disk; $on ls moved/disk`,
    expected: 'same\nother\nsame\nother\nmoved/disk is a mountpoint\n',
  },
  {
    title: 'a node-local directory can lie below or on a mount',
    script: `mount_tmpfs disk 1m; mount_tmpfs disk/inner 1m; mkdir disk/plain; touch disk/{f,inner/f,plain/f}
      \${on:+$on -q --node-dir $PWD/disk/plain --node-dir $PWD/disk/inner} sh -c 'find dis? -type f | sort'`,
    expected: 'disk/f\ndisk/inner/f\ndisk/plain/f\n',
    expectedThroughDsh: 'disk/f\n',
  },
  {
    title: 'the first access succeeds while another process renames files between directories',
    script: `for i in 1 2 3 4; do mount_tmpfs disks/$i 1m; touch disks/$i/f; done; mkdir a b; touch a/f
      $on python3 -c 'import os
if not os.fork():
    while not os.path.exists("stop"): os.rename("a/f", "b/f"); os.rename("b/f", "a/f")
    os._exit(0)
while not os.path.exists("b/f"): pass
try:
    # mkdir(2) holds the lock of the directory during its lookup.
    os.makedirs("disks/4", exist_ok=True)
    print(len({os.fstat(os.open(f"disks/{i}/f", os.O_RDONLY)).st_dev for i in "1234"}))
finally: os.mkdir("stop"); os.wait()'`,
    expected: '4\n',
  },
];

const rareScenarios: readonly Scenario[] = [
  {
    title: 'each btrfs subvolume has its own device',
    setup: `truncate -s 120m image; mkfs.btrfs -q image >/dev/null; mkdir disk; mount -o loop image disk
      for name in a a/b; do btrfs -q subvolume create disk/$name; done; touch disk/a/b/f`,
    script: `$on stat -c '%d %n' disk/a/b/f disk/a/b disk/a disk | ${numberDevices}; $on find disk -xdev`,
    expected: '1 disk/a/b/f\n1 disk/a/b\n2 disk/a\n3 disk\ndisk\ndisk/a\n',
  },
  {
    title: 'a mount stays in place below a network filesystem, whose names are never cached',
    setup: 'mkdir -p source/disk network; bindfs source network',
    script: `mount_tmpfs network/disk 1m; cd network; $on sh -c 'for i in 1 2 3; do
        (cd disk; touch $i; basename $(/bin/pwd -P); ls ..; find .. -xdev -type f); done
        grep -c " $PWD/disk " /proc/self/mountinfo'`,
    expected: `${'disk\n'.repeat(6)}1\n`,
  },
  {
    title: 'a mounted file differs from a neighbor with the same inode number',
    script: `for name in a b; do mount_tmpfs $name 1m; echo $name >$name/f; done; touch a/mounted
      as_root mount --bind b/f a/mounted; $on cp a/f a/mounted; cat b/f`,
    expected: 'a\n',
  },
  {
    title: 'there is no limit on the filesystems that come and go',
    script: `coproc $on sh -c 'while read _; do mountpoint disk; done'
      for i in $(seq 270); do
        mount_tmpfs disk 1m; echo >&\${COPROC[1]}; read -u \${COPROC[0]} line; echo $line >>log
        as_root umount -l disk
      done; kill $COPROC_PID; uniq -c log`,
    expected: '    270 disk is a mountpoint\n',
  },
];

const sandboxScenarios: readonly Scenario[] = [
  {
    title: 'a sandbox that receives mounts sees the devices',
    script: `mount_tmpfs tree/disk 1m; touch tree/disk/f
      $on unshare -rm --propagation slave sh -c 'find tre? -xdev'`,
    expected: 'tree\ntree/disk\n',
  },
  {
    title: 'a sandbox with private mounts shares files coherently with other processes',
    script: `for name in a b; do mount_tmpfs $name 1m; echo $name >$name/f; done
      $on bash -c 'coproc unshare -rm sh
        inside() { echo "$1; echo" >&\${COPROC[1]}; while read -u \${COPROC[0]} line && [ "$line" ]; do echo $line; done; }
        inside "cp a/f b/f; cat b/f"; cat b/f; ls b/g 2>/dev/null
        inside "echo inside >b/f; mv b/f b/g; echo new >b/f"; cat b/f b/g
        inside "echo changed >b/g; cat b/f"; cat b/g
        echo outside >b/f; rm b/g; inside "cat b/f; ls b"'`,
    expected: 'a\na\nnew\ninside\nnew\nchanged\noutside\nf\n',
  },
  {
    title: 'a new filesystem is first used while the caller is briefly out of processes',
    script: `limit() { for pid in $(pgrep -x -u $UID dsh-files); do prlimit --nproc=$1: -p $pid; done; }
      $on true; mount_tmpfs disk 1m; echo content >disk/file; limit 1
      $on sh -c ': >started; cat disk/file' & wait_for test -e started
      sleep 1; limit $(ulimit -u); wait $!`,
    expected: 'content\n',
    hasBystander: true,
  },
];
