/** Tests that a frozen disk or a dead file server blocks only the commands that touch it. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testSlowDisks(lab: ScenarioLab): void {
  lab.compare(scenarios, { hasBystander: true });
}

/** Checks that the running bystander makes progress, and that a new command works. */
const checkOthers = `timeout 60 $on sh -c 'ls >/dev/null; head -c 3M /dev/zero >new; mv new newer; rm newer; echo works'
  touch ping; wait_for test -e pong`;

/** Starts a command in the same directory that writes a file when `checkOthers` asks for it. */
const startNeighbor = `$on sh -c 'touch up; until [ -e ping ]; do sleep 0.1; done; echo >tmp; mv tmp pong' &
  neighbor=$!; wait_for test -e up`;

/** Waits until a thread on this host sleeps in a kernel function that matches the pattern. */
function waitForBlockedThread(pattern: string): string {
  return `wait_for as_root sh -c "grep -qsE '${pattern}' /proc/[0-9]*/task/*/wchan"`;
}

const waitForFrozenThread = waitForBlockedThread('percpu_rwsem_wait|sb_start_write');

/** Mounts a FUSE filesystem whose server never responds, like a dead NFS server. */
const mountHung = `mkdir hung; exec 3<>/dev/fuse
  as_root mount -ci -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other hung $PWD/hung
  sleep 1000 >/dev/null 2>&1 & server=$!; exec 3>&-`;

/** Runs `commands` on a disk that freezes once they have opened descriptor 3 on it. */
function freezeDuring(commands: string, whileFrozen = ''): string {
  return `mount_ext4 disk 256M; ${startNeighbor}
    $on bash -ec 'exec 3>disk/f; touch opened; until [ -e frozen ]; do sleep 0.1; done; ${commands}' &
    wait_for test -e opened; as_root fsfreeze -f disk; touch frozen; ${waitForFrozenThread}
    ${whileFrozen}
    ${checkOthers}; wait $neighbor; echo $?; as_root fsfreeze -u disk; wait $!; echo $?`;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'a frozen disk blocks only the command that creates a file on it',
    tags: ['loop-devices'],
    script: `${freezeDuring('touch disk/g')}; ls disk`,
    expected: 'works\n0\n0\nf\ng\n',
  },
  {
    title: 'a local close on a frozen disk delays neither new commands nor locks',
    tags: ['loop-devices'],
    script: `mount_ext4 disk 256M; echo old >disk/log; $on cat disk/log
      sh -c 'exec 4>>disk/log; touch opened; until [ -e close ]; do sleep 0.1; done' & writer=$!
      wait_for test -e opened; as_root fsfreeze -f disk; $on touch disk/g & ${waitForFrozenThread}
      touch close lock; wait $writer; timeout 60 $on flock lock echo works
      as_root fsfreeze -u disk; wait $!; echo $?`,
    expected: 'old\nworks\n0\n',
  },
  {
    title: 'a heavy writer on a frozen disk blocks nobody else, and loses nothing',
    tags: ['loop-devices'],
    script: `${freezeDuring('head -c 100M /dev/zero >&3')}; wc -c <disk/f`,
    expected: 'works\n0\n0\n104857600\n',
  },
  {
    title: 'many commands that wait for a frozen disk block nobody else',
    tags: ['loop-devices'],
    script: `${freezeDuring('for i in $(seq 100); do { mkdir disk/$i; echo >disk/$i/f; } & done; wait')}
      ls disk/*/f | wc -l`,
    expected: 'works\n0\n0\n100\n',
  },
  {
    title: 'a disk that stays frozen for longer than the short lease fails no command',
    tags: ['loop-devices'],
    script: `${freezeDuring('head -c 100M /dev/zero >&3', '[ -z "$on" ] || sleep 25')}; wc -c <disk/f`,
    expected: 'works\n0\n0\n104857600\n',
  },
  {
    title: 'SIGTERM ends a command whose write waits for a frozen disk, with a warning',
    tags: ['loop-devices'],
    script: `[ -n "$on" ] || exit 0; mount_ext4 disk 256M
      $on sh -c 'exec >disk/f; touch opened; until [ -e frozen ]; do sleep 0.1; done; echo a; sleep 600' 2>errors &
      wait_for test -e opened; as_root fsfreeze -f disk; touch frozen; ${waitForFrozenThread}
      kill $!; wait $!; echo $?; grep -c 'its last change may still take effect' errors; as_root fsfreeze -u disk`,
    expected: '',
    expectedThroughDsh: '143\n1\n',
  },
  {
    title: 'a dead file server blocks only the command that uses it, and its end fails no other',
    // The path is in a variable, because dsh itself examines the files that arguments name.
    script: `${mountHung}; ${startNeighbor}
      FILE=hung/f $on sh -c 'cat $FILE' 2>/dev/null &
      ${waitForBlockedThread('fuse_get_req|request_wait_answer')}
      ${checkOthers.replace('ls >', 'echo * >')}; kill $server; wait $!; echo $?; wait $neighbor; echo $?`,
    expected: 'works\n1\n0\n',
  },
  {
    title: 'commands and recipes that name a dead mount do not block the agent',
    // Node.js has four threads for file operations, and the last commands need one for --allow.
    // The recipe uses a fixed CPU time, so that it counts as long and gets a client on any host.
    script: `${startNeighbor}
      echo '%.o: ; @perl -e "1 while times < 0.1"; : @hung/$@' >Makefile; dsh-make 0.o
      ${mountHung}
      for i in 1 2 3 4 5; do $on true hung/$i & dsh-make $i.o & done 2>/dev/null
      count_blocked() { grep -lsE 'fuse_get_req|request_wait_answer|fuse_lock_inode' $(pgrep -x dsh | sed 's,.*,/proc/&/wchan,') | wc -l; }
      are_blocked() { [ $(count_blocked) -ge 10 ]; }; [ -z "$on" ] || wait_for are_blocked
      seq 5 | xargs -I @ -P 5 env DSH_ALLOW=$PWD/hung/f@ $on true
      ln -s ~/.config/dead-mount link; mkdir -p ~/.config/dead-mount; (umask 77; echo allowed >link/f)
      DSH_ALLOW=$PWD/link $on cat link/f; rm -r ~/.config/dead-mount
      ${checkOthers.replace('ls >', 'echo * >')}; kill $server; wait`,
    expected: 'allowed\nworks\n',
  },
  {
    title: 'the end of one mount namespace does not affect the commands in another',
    script: `list_servers() { grep -lszx 'serv[e]' /proc/[0-9]*/cmdline | cut -d/ -f3; }
      others=$(list_servers)
      $on \${on:+--node-dir /media} sh -c 'touch up; until [ -e down ]; do sleep 0.1; done' 2>/dev/null &
      wait_for test -e up
      if [ -n "$on" ]; then kill -9 $(list_servers | grep -vxF "$others"); else touch down; fi
      wait $!; echo $?; $on \${on:+--node-dir /media} echo reconnected`,
    expected: '0\nreconnected\n',
    expectedThroughDsh: '123\nreconnected\n',
  },
];
