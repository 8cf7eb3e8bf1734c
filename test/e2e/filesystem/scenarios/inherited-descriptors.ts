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
      each 3< <(seq 4)
      { $on head -c 3000000 /dev/fd/3; cat <&3; } 3< <(seq 900000) | cmp - <(seq 900000)`,
    expected: '1\n2\n3\n4\n',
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
    title: 'duplicates keep their order, and devices are passed',
    script: `$on sh -c 'echo 1; echo 2 >&3; echo 3; cat <&4' <<<4 3>&1 4<&0
      $on sh -c 'head -c 5 <&3 | wc -c; echo >&4' 3</dev/zero 4>/dev/null
      mkfifo p; \${on:+$on -q} sh -c 'echo 6 >&3; read x <&3; echo $x' 3<>p`,
    expected: '1\n2\n3\n4\n5\n6\n',
  },
  {
    title: "taking a semaphore's token causes a notice, but only on a remote node",
    script: `mkfifo p; exec 3<>p; echo >&3; take='read x <&3; echo >&3; echo done'
      \${on:+dsh -H h1 --timeout 60} sh -c "$take" 4<&3; $on sh -c "$take; $take"`,
    expected: 'done\ndone\ndone\n',
    expectedThroughDsh: /^(done\n){3}dsh: descriptor 3: .* semaphore.*\n$/,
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
    title: 'a writable file keeps the command local',
    script: `echo abcdef >f; { \${on:+dsh} sh -c 'head -c 2 <&3; printf X >&3'; cat <&3; } 3<>f
      \${on:+dsh} sh -c 'hostname >&4' 4>g; cat f g`,
    expected: 'abdef\nabXdef\nh1\n',
    expectedThroughDsh:
      /^abdef\nabXdef\nh1\n(dsh: only the local node is eligible: .* descriptor [34] \(\S+\/[fg]\); .*\n){2}$/,
  },
  {
    title: 'every use of a placeholder fails, with a notice for each command',
    script: `uses='exec 2>&-; test -L /dev/fd/3 || echo closed
        for use in "cat <&3" "echo >&3" "flock 3" "cat /dev/fd/3" "echo >/dev/fd/3"; do
          if sh -c "$use" >/dev/null; then printf y; else printf n; fi
        done; echo'
      try() { $on sh -c "$uses"; }; try 3>f; try 3<f; try 3>>f; try 3<>f`,
    expected: 'nyyyy\nynyyy\nnyyyy\nyyyyy\n',
    expectedThroughDsh: /^(nnnnn\n){4}(dsh: a remote command cannot use descriptor 3 .*\n){4}$/,
  },
  {
    title: 'leaked files neither keep a command local nor cause a notice',
    script: `exec 20</etc/passwd 21>>log 22<. 23</proc/self/ns/net; \${on:+dsh -x h1} hostname`,
    expected: 'h1\n',
    expectedThroughDsh: 'h2\n',
  },
  {
    title:
      'a file that an argument names by its descriptor keeps the command local, or fails under -H',
    script: `echo a >f; \${on:+dsh} cat /dev/fd/3 3<f; $on true --in=/dev/fd/3 3<f; echo $?`,
    expected: 'a\n0\n',
    expectedThroughDsh: /^a\n125\ndsh: only the local node .*\ndsh: h2: .* descriptor 3 .*\n$/,
  },
  {
    title: 'a duplicate of a file on a standard descriptor is passed',
    script: `\${on:+dsh -x h1} sh -c 'echo 1; echo 2 >&3' >f 3>&1; cat f`,
    expected: '1\n2\n',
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
    title: 'an unsupported descriptor is a placeholder',
    script: withSocketPair(
      `print(start('true').wait(), start('echo >&4 2>&-').wait())`,
      'SOCK_DGRAM',
    ),
    expected: '0 0\n',
    expectedThroughDsh: /^0 1\n(dsh: a remote command cannot use descriptor 4 .*\n){2}$/,
  },
];

const locks: readonly Scenario[] = [
  {
    title: 'a lock that the caller holds stays held while the command runs remotely',
    script: `on=\${on:+dsh -x h1}; probe='flock -n lock true; echo $?'
      flock lock $on sh -c "$probe"; (flock 9; $on sh -c "$probe") 9>lock
      (flock -s 9; exec $on sh -c "$probe") 9<>lock; $on sh -c "$probe"`,
    expected: '1\n1\n1\n0\n',
  },
  {
    title: 'a detached job with process substitution is refused',
    script: `\${on:+$on --detach} cp <(echo a) f; echo $?`,
    expected: '0\n',
    expectedThroughDsh: /^125\ndsh: a detached job cannot inherit descriptor 63;.*\n$/,
  },
  {
    title: 'a command that locks a descriptor for its caller runs locally',
    script: `exec 9>f; \${on:+dsh} flock -n 9; flock -n f true; echo $?`,
    expected: '1\n',
    expectedThroughDsh: /^1\ndsh: only the local node is eligible: .* descriptor 9 .*\n$/,
  },
  {
    title: 'a command can reuse the number of a descriptor for its own lock',
    script: `exec 9>a; flock 9; $on sh -c '(flock 9; echo 1) 9>b'; $on sh -c 'flock b echo 9'`,
    expected: '1\n9\n',
  },
];
