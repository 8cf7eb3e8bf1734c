/** Tests that output and socket data stay in order with a command's changes to files. */
import { expect, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testOutputOrder(lab: ScenarioLab): void {
  lab.compare([...lostOutput, ...ownOutput, ...messages], { hasBystander: true });

  test('a command that follows its own output is stopped, and fails', async () => {
    const script = `head -c 1M /dev/zero >f; ulimit -f 50000
      $on perl -e 'open F, "f"; syswrite STDOUT, $_ while defined sysread F, $_, 65536' >>f; echo $?`;
    expect(await lab.runThroughDsh(script)).toMatch(
      /^1\n.*own output file.*\n.*keeps growing.*\n$/,
    );
  });
}

const lostOutput: readonly Scenario[] = [
  {
    title: 'tar --remove-files keeps the input that did not fit into its redirected output',
    script: `mount_tmpfs full 64k; mkdir d; for i in 1 2 3; do head -c 50000 /dev/urandom >d/$i; done
      $on tar -cf - --sort=name --remove-files d >full/d.tar 2>/dev/null || echo failed; ls d/[23]
      $on tar -cf - --remove-files d >d.tar; echo $?; ls; tar -xOf d.tar d/2 d/3 | wc -c`,
    expected: 'failed\nd/2\nd/3\n0\nd.tar\nfull\n100000\n',
  },
  {
    title: 'nothing is destroyed after redirected output is lost',
    script: `echo precious >f; echo other >g
      for change in 'rm f' 'mv g f' ': >f' 'truncate -s 1 f' 'echo x >&3' 'fallocate -p -l 4 f'; do
        $on sh -c "exec 3<>f; cat f && $change" >/dev/full 2>/dev/null && echo succeeded
        $on sh -c "exec 3<>f; cat f >&2 && $change" 2>/dev/full && echo succeeded
      done
      { $on \${on:+-nt} sh -c 'cat f && rm f' >/dev/full; } 2>/dev/null; cat f`,
    expected: 'precious\n',
  },
  {
    title: 'a file disappears only after the earlier output is in its file',
    script: `for i in $(seq 100); do echo >f$i; done; : >log
      $on sh -c 'seq 100 | xargs -P 4 -I@ sh -c "echo @; rm f@"' >log &
      for i in $(seq 100); do while [ -e f$i ]; do :; done; grep -qx $i log || echo missing; done
      wait $!; echo $?`,
    expected: '0\n',
  },
  {
    title: 'a local command sees its own write errors under a runner',
    script: `echo kept >f; \${on:+dsh -H h1 --timeout 1h} sh -c 'cat f && rm f' >/dev/full 2>&1; cat f`,
    expected: 'kept\n',
  },
  {
    title: 'a suspended command keeps no directory locked',
    script: `exec 2>/dev/null; set -m; mkdir d
      $on sh -c 'timeout 600 sh -c "until [ -e stop ]; do : >d/t; echo x; rm d/t; done"; true' >log &
      wait_for test -s log; kill -TSTP -$!; wait $!
      timeout -s KILL 60 $on sh -c 'sleep 0.2; mkdir d/new'; echo $?
      touch stop; kill -CONT -$!; wait_for test ! -e /proc/$! || echo stuck`,
    expected: '0\n',
  },
  {
    title: 'output that waits in a pipe holds nothing back',
    script: `echo >f; $on sh -c 'head -c 3M /dev/zero & sleep 0.2; rm f; wait' 2>log |
      { wait_for test ! -e f; wc -c; }`,
    expected: '3145728\n',
  },
  {
    title: 'commands that share a redirected descriptor overwrite nothing',
    script: `printf '%%.n:\\n\\t@%s\\n' "$on sh -c 'for i in $(seq -s ' ' 50); do echo \\$@; echo \\$@ >&2; : >\\$@; done'" >Makefile
      make -j 1.n 2.n 3.n 4.n >log 2>&1; sort log | uniq -c | xargs`,
    expected: '100 1.n 100 2.n 100 3.n 100 4.n\n',
  },
];

const ownOutput: readonly Scenario[] = [
  {
    title: 'cat ends if its output file is among its inputs',
    script: `head -c 3M /dev/urandom >a.txt; echo last >z.txt; : >all.txt; ulimit -f 50000
      $on cat *.txt >all.txt 2>errors; tail -c 5 all.txt; grep -cm 1 'output file' errors
      $on cat <a.txt >>a.txt 2>errors; grep -cm 1 'output file' errors; find -size +20M`,
    expected: 'last\n1\n1\n',
  },
  {
    title: 'a job can copy its own log as it grows',
    script: `$on sh -ec 'for n in 1 4000000 16000000; do head -c $n /dev/zero; : >copy; : >copy; cp log copy; done' >log
      echo $?; cmp log copy`,
    expected: '0\n',
    expectedThroughDsh: /^0\ndsh: the command reads its own output file, \S+\/log, .*\n$/,
  },
];

/** Writes to a file that stays open, and announces its size after each write. */
const writer = `import os, socket, sys
channel, port = sys.argv[1:]
connect = lambda: socket.create_connection(('localhost', int(port))).detach()
message = int(channel) if channel.isdigit() else connect() if channel == 'socket' else None
file = os.open('data', os.O_WRONLY)
for _ in range(100):
    os.write(file, bytes(300000))
    os.close(connect()) if message is None else os.write(message, b'.')`;

/** Starts the writer, and counts the announcements that arrive before their data. */
const reader = `import os, socket, subprocess, sys
server = socket.create_server(('127.0.0.1', 0), backlog=200)
for channel in '1', '2', '7', 'socket', 'connect':
    open('data', 'w').close()
    redirect = f'{channel}>&1 >/dev/null' if channel in '27' else ''
    command = f'{sys.argv[1]} python3 writer.py {channel} {server.getsockname()[1]} {redirect}'
    with subprocess.Popen(command, shell=True, stdout=subprocess.PIPE) as child:
        with server.accept()[0].makefile('rb') if channel == 'socket' else child.stdout as source:
            early = 0
            for count in range(1, 101):
                server.accept()[0].close() if channel == 'connect' else source.read(1)
                early += os.stat('data').st_size < count * 300000
    print(channel, early)`;

const messages: readonly Scenario[] = [
  {
    title: 'no message overtakes a write',
    script: `cat >writer.py <<'END'\n${writer}\nEND\npython3 - "$on" <<'END'\n${reader}\nEND`,
    expected: '1 0\n2 0\n7 0\nsocket 0\nconnect 0\n',
  },
  {
    title: 'output waits for a write to a frozen disk, but that of other commands does not',
    tags: ['loop-devices'],
    script: `mount_ext4 disk 256M
      $on perl -e 'open F, ">disk/f"; select undef, undef, undef, 0.05 until -e "frozen";
        syswrite F, "data\\n"; syswrite STDOUT, "written\\n"' >out &
      wait_for test -e disk/f; as_root fsfreeze -f disk; touch frozen
      wait_for as_root sh -c "grep -qsE 'percpu_rwsem_wait|sb_start_write' /proc/[0-9]*/task/*/wchan"
      $on sh -c 'echo >other; echo other; until [ -e seen ]; do sleep 0.1; done' | { head -1; touch seen; }
      wc -c <out; as_root fsfreeze -u disk; wait; cat out disk/f`,
    expected: 'other\n0\nwritten\ndata\n',
  },
];
