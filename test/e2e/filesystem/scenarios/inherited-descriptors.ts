/** Tests process substitution, and the other descriptors above 2 that a command inherits. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testInheritedDescriptors(lab: ScenarioLab): void {
  lab.compare([...pipes, ...files, ...sockets, ...locks], { timeoutMs: 60_000 });
}

const pipes: readonly Scenario[] = [
  {
    title: 'process substitution works in both directions',
    script: `$on diff <(echo a) <(echo b); $on cat /proc/self/fd/11 11< <(echo c) <(:)
      $on cmp <(seq 2000000) <(seq 2000000); echo $?
      { seq 2000000 | $on tee >(wc -l) >/dev/null; } | cat
      eval "$on cat $(printf '<(echo %s) ' {1..120})" | cmp - <(seq 120)`,
    expected: '1c1\n< a\n---\n> b\nc\n0\n2000000\n',
  },
  {
    title: 'only what the command reads is consumed',
    script: `each() { while read -u 3 x; do $on echo $x; $on sh -c 'read y <&3; echo $y'; done; }
      seq 4 >list; each 3< <(seq 4); each 3<list
      { $on head -c 3000000 /dev/fd/3; cat <&3; } 3< <(seq 900000) | cmp - <(seq 900000)`,
    expected: '1\n2\n3\n4\n1\n2\n3\n4\n',
  },
  {
    title: 'EOF and SIGPIPE arrive while the command runs',
    script: `await='until [ -s $0 ]; do sleep 0.05; done; cat $0'
      $on sh -c "echo a >&3; exec 3>&- 4>&-; $await" eof 3> >(sort >eof) 4>&3 63>&-
      $on sh -c "head -n 1 <&3; exec 3<&-; $await" status 3< <(yes; echo $? >status) 63<&-
      $on sh -c 'yes >&3; echo $?' 3> >(head -n 1 >/dev/null)`,
    expected: 'a\ny\n141\n141\n',
  },
  {
    title: 'duplicates keep their order, and devices and directories are passed',
    script: `$on sh -c 'echo 1; echo 2 >&3; echo 3; cat <&4' <<<4 3>&1 4<&0
      mkdir d; touch d/f; $on sh -c 'head -c 5 <&3 | wc -c; echo >&4; ls /dev/fd/5/' 3</dev/zero 4>/dev/null 5<d
      mkfifo p; $on sh -c 'echo 6 >&3; read x <&3; echo $x' 3<>p`,
    expected: '1\n2\n3\n4\n5\nf\n6\n',
  },
  {
    title: 'a second reader of the same data fails the command',
    script: `exec 3< <(seq 2)
      $on bash -c 'until read -t 0 -u 3; do sleep 0.05; done; touch up
        until [ -e down ]; do sleep 0.05; done; read -u 3' &
      wait_for test -e up; read -u 3; touch down; wait $!; echo $?`,
    expected: '0\n',
    expectedThroughDsh: /^1\ndsh: descriptor 3: another process used it at the same time.*\n$/,
  },
  {
    title: "make's jobserver stays local",
    script: `printf 'a:\\n\\t+@%s sh -c "test -e /dev/fd/3 || echo closed"' "$on" >Makefile; make -j2`,
    expected: '',
    expectedThroughDsh: 'closed\n',
  },
];

const files: readonly Scenario[] = [
  {
    title: 'a file keeps its offset and its mode',
    script: `echo abcdef >f; { $on sh -c 'head -c 2 <&3; printf X >&3'; cat <&3; } 3<>f
      $on sh -c 'echo g >&3' 3>>f; $on sh -c 'cat <&3; head -c 1 <&4' 3<f 4<f`,
    expected: 'abdef\nabXdef\ng\na',
  },
  {
    title: 'concurrent writers share an offset',
    script: `exec 3>f 4>>g; for i in 1 2 3; do $on sh -c "echo $i >&3; echo $i >&4" & echo 0 >&3; done
      wait; sort f g | xargs`,
    expected: '0 0 0 1 1 2 2 3 3\n',
  },
  {
    title: 'files that the node cannot open are relayed',
    script: `seq 3 >small; seq 500000 >large; exec 3<small 4<large 5<>new 6>>~/.ssh/log; rm small large new
      $on sh -c 'head -n 1 <&3; wc -l <&4; echo a >&5; echo b >&6'; cat - /dev/fd/5 ~/.ssh/log <&3; rm ~/.ssh/log
      echo c >in; exec 3<in 4>>out; (cd /; $on \${on:+--no-mount} sh -c 'cat - $0 <&3 >&4' <(echo d)); cat out`,
    expected: '1\n500000\n2\n3\na\nb\nc\nd\n',
  },
  {
    title: 'an unreadable file does not fail a command that ignores it',
    script: `$on cat <(echo a) 3</sys/class/net/lo/speed 4</proc/self/ns/net; echo $?`,
    expected: 'a\n0\n',
  },
  {
    title: 'a write error fails the command',
    script: `mount_tmpfs disk 4K; $on sh -c 'head -c 8192 /dev/zero >&3 2>&-' 3>disk/f; echo $?`,
    expected: '1\n',
    expectedThroughDsh: '1\ndsh: descriptor 3: No space left on device\n',
  },
];

/** Runs Python code, in which `start(script)` passes the peer of the socket `a` as descriptor 4. */
function withSocketPair(code: string, type = 'SOCK_STREAM'): string {
  return `python3 -u - $on <<'END'
import socket, subprocess, sys
a, b = socket.socketpair(type=socket.${type})
def start(script): return subprocess.Popen(sys.argv[1:] + ['sh', '-c', script], pass_fds=[4], stdin=subprocess.PIPE)
${code}
END`;
}

const sockets: readonly Scenario[] = [
  {
    title: 'a socket outlives its commands, and passes shutdown and close on',
    script: withSocketPair(`a.send(b'1\\n2\\n3\\n'); start('true').wait()
start('read x <&4; echo $x >&4').wait(); print(a.recv(9), b.recv(2))
command = start('wc -c <&4 >&4; exec 4>&-; cat'); b.close()
a.sendall(bytes(3000000)); a.shutdown(socket.SHUT_WR); print(a.makefile().read(), end='')
command.communicate()`),
    expected: "b'1\\n' b'2\\n'\n3000002\n",
  },
  {
    title: "the command's shutdown reaches a socket that the caller still holds",
    script: withSocketPair(
      `start('perl -e "print 1; \\\\$| = 1; shutdown STDOUT, 1" >&4').wait(); print(a.makefile().read())`,
    ),
    expected: '1\n',
  },
  {
    title: 'an unsupported descriptor matters only if the command names it',
    script: withSocketPair(`print(start('true').wait(), start('echo >&4').wait())`, 'SOCK_DGRAM'),
    expected: '0 0\n',
    expectedThroughDsh: /^0 125\ndsh: h2: descriptor 4 cannot be passed to another node; .*\n$/,
  },
];

const locks: readonly Scenario[] = [
  {
    title: 'lock descriptors exclude other processes',
    script: `echo 'flock -n 9; echo $?; flock -n lock true; echo $?' >script
      $on sh script 9>lock; exec 9>lock; flock 9; $on sh script; $on sh script 8>&9 9>lock`,
    expected: '0\n1\n0\n1\n1\n1\n',
  },
  {
    title: 'a detached job with process substitution is refused',
    script: `\${on:+$on --detach} cp <(echo a) f; echo $?`,
    expected: '0\n',
    expectedThroughDsh: /^125\ndsh: a detached job cannot inherit descriptor 63;.*\n$/,
  },
  {
    title: 'a command that locks a descriptor for its caller runs locally',
    script: `exec 9>f; \${on:+dsh} flock -n 9; flock -n f true; echo $?; $on sh -c 'flock -u 9 && :'; echo $?`,
    expected: '1\n0\n',
    expectedThroughDsh: /^1\n125\ndsh: h2: a lock on descriptor 9 cannot be shared .*\n$/,
  },
  {
    title: 'a command can reuse the number of a descriptor for its own lock',
    script: `exec 9>a; flock 9; $on sh -c '(flock 9; echo 1) 9>b'; $on sh -c 'flock b echo 9'`,
    expected: '1\n9\n',
  },
  {
    title: 'a lock that does not reach the file fails the command',
    script: `echo 'flock 9' >script; $on sh script 9>f; echo $?`,
    expected: '0\n',
    expectedThroughDsh: /^1\ndsh: descriptor 9: the command's lock did not reach the file.*\n$/,
  },
];
