/** Tests that a named pipe connects processes on different machines, as it does on one. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testNamedPipes(lab: ScenarioLab): void {
  const prepared = scenarios.map((each) => ({ ...each, script: `${preamble}\n${each.script}` }));
  lab.compare(prepared, { timeoutMs: 60_000 });
}

/**
 * `$other` runs a command through a second agent, as another node would. `./opening PID` waits
 * until a process is blocked in opening a pipe. `start SCRIPT` runs a script in the background
 * with `$on`, and waits for the same.
 */
const preamble = `mkfifo p q; other=\${on:+env DSH_AGENT=/tmp/dsh-$UID/other DSH_AGENT_IDLE=2 $on}
  install -d -m 700 /tmp/dsh-$UID
  echo 'until grep -qE "partner|fifo_open|pipe_wait" /proc/$1/wchan; do sleep 0.01; done' >opening
  chmod +x opening
  start() {
    rm -f pid; $on bash -c "echo \\$\\$ >pid; $1" &
    wait_for test -s pid; $on sh opening $(<pid)
  }`;

const scenarios: readonly Scenario[] = [
  {
    title: 'data flows in either direction, whichever end opens first',
    script: `echo 1 >p & ./opening $!; $on cat p; wait
      cat p & ./opening $!; $on sh -c 'echo 2 >p'; wait
      start 'exec cat p'; echo 3 >p; wait
      start 'echo 4 >p'; cat p; wait
      : >p & $on cat p; wait; cat p & $on sh -c ': >p'; wait
      ln -s p link; echo 5 >p & $on cat link`,
    expected: '1\n2\n3\n4\n5\n',
  },
  {
    title: 'large data arrives intact, also between nodes and between commands on one node',
    script: `head -c 10M /dev/urandom >data
      cat data >p & $on cmp p data; wait
      $on cp data p & cmp p data; wait
      $on cp data p & $other cmp p data; wait
      $on cp data p & $on cmp p data; wait`,
    expected: '',
  },
  {
    title: 'a writer gets SIGPIPE when its reader leaves',
    script: `yes >p & $on head -n 1 p; wait $!; echo $?
      $on sh -c 'exec yes >p' & head -n 1 p; wait $!; echo $?`,
    expected: 'y\n141\ny\n141\n',
  },
  {
    title: 'a non-blocking open sees whether the other end is open',
    script: `put() { echo $1 | $2 dd of=p oflag=nonblock status=none; }
      put 1 "$on"; cat p & ./opening $!; put 2 "$on"; wait
      start 'exec cat p'; put 3; wait; put 4
      $on dd if=p iflag=nonblock status=none
      exec 3<>p; echo 5 >&3; $on dd if=p iflag=nonblock count=1 status=none 3>&-`,
    expected: `2\n3\n5\n${"dd: failed to open 'p': No such device or address\n".repeat(2)}`,
  },
  {
    title: 'a polling reader sees no end of file before its first writer',
    script: `$on python3 -c 'import os, select, stat
p = os.open("p", os.O_RDONLY | os.O_NONBLOCK)
print(stat.S_ISFIFO(os.fstat(p).st_mode), select.select([p], [], [], 0.2)[0])
open("q", "w").close()
for _ in 1, 2: select.select([p], [], []); print(os.read(p, 9))' &
      cat q; echo -n x >p; wait`,
    expected: "True []\nb'x'\nb''\n",
  },
  {
    title: 'what a reader leaves remains for the next one',
    script: `exec 3<>p; seq 10000 >&3
      for i in 1 2; do $on sh -c 'read x <p; echo $x; : <p' 3>&-; read x <&3; echo $x; done
      exec 4<p 3>&-; cmp - <(seq 5 10000) <&4`,
    expected: '1\n2\n3\n4\n',
  },
  {
    title: 'a command exits only once its data is in the pipe',
    script: `while read x; do echo $x; done <p >out & exec 3>p
      $on sh -c 'seq 50000 >p' 3>&-; echo 50001 >&3; exec 3>&-; wait; seq 50001 | cmp - out`,
    expected: '',
  },
  {
    title: 'competing readers and writers get each line exactly once, and whole',
    script: `put='for i in $(seq 2000); do printf "%099d\\n" $i; done >p'
      $on sh -c 'exec <p; touch up; dd bs=100 status=none' >a & exec 3>p; wait_for test -e up
      dd bs=100 status=none <p >b 3>&- & { $other sh -c "$put" & sh -c "$put"; wait $!; } 3>&-
      exec 3>&-; wait; sort a b | uniq -c | grep -c '^ *2 [0-9]\\{99\\}$'`,
    expected: '2000\n',
  },
  {
    title: 'two pipes carry a dialog, in which each side sees the files of the other',
    script: `$on sh -c 'for i in $(seq 40); do read x <p; cat in$x last >out; echo $x >q; done' &
      for i in $(seq 40); do
        echo -n $i >in$i; echo $i >last; echo $i >p; read x <q; [ $x$(<out) = $i$i$i ] || echo wrong $i
      done; wait`,
    expected: '',
  },
  {
    title: 'a pipe that is open for reading and writing serves one peer after another',
    script: `$on sh -c 'head -n 20 <>p' | wc -l & for i in $(seq 20); do echo $i >p; done; wait
      cat p & ./opening $!; $on sh -c 'echo a 1<>p'; wait
      $on sh -c 'exec 3<>p; echo b >&3; : >q; : <p; until [ -e stop ]; do sleep 0.01; done' &
      cat q; head -n 1 p; touch stop; wait
      exec 3<>p; $on sh -c 'echo c 1<>p' 3>&-; head -n 1 <&3`,
    expected: '20\na\nb\nc\n',
  },
  {
    title: 'a command with both ends gets back what another reader has left',
    script: `{ read x; echo $x; } <p & reader=$!; ./opening $reader
      $on sh -c 'exec 3<>p; seq 2 >&3; cat q; head -n 1 <&3' & wait $reader; : >q; wait`,
    expected: '1\n2\n',
  },
  {
    title: 'looking at a pipe does not open it',
    script: `echo kept >p & ./opening $!
      $on sh -c 'test -p p && stat -c %F p; ls -l p | cut -c1; find . -name p -type p
        tar c p | tar tv | cut -c1; cp -a p copy; chmod 640 p; mv p r'; cat r`,
    expected: 'fifo\np\n./p\np\nkept\n',
  },
  {
    title: 'a blocked open can be interrupted, delays nothing, and leaves no end open',
    script: `start 'exec cat p'; $on touch file; kill $!; wait $!; echo $?
      dd if=/dev/null of=p oflag=nonblock 2>/dev/null; echo $?
      $on timeout -s INT 0.2 cp opening p; echo $?
      echo next >p & $on cat p`,
    expected: '143\n1\n124\nnext\n',
  },
  {
    title: 'a killed writer closes the pipe, even if it is full',
    script: `for signal in TERM KILL; do
        $on sh -c 'exec yes >p' & exec 3<p; read x <&3
        { kill -$signal $!; wait $!; } 2>/dev/null; echo $?; uniq <&3; exec 3<&-
      done`,
    expected: '143\ny\n137\ny\n',
  },
  {
    title: "a command's own pipes work, even as a semaphore without a name",
    script: `$on bash -c 'mkfifo -m 600 own; for i in $(seq 50); do echo $i >own & cat own; wait; done | wc -l
      exec 3<>own; rm own; echo >&3; echo >&3
      for i in $(seq 50); do read <&3; { echo $i; echo >&3; } & done | wc -l'`,
    expected: '50\n50\n',
  },
  {
    title: 'a pipe connects while hundreds of others are open',
    script: `$on bash -c 'mkfifo {1..300}; for i in {1..300}; do exec {x}<>$i; done; echo a >p; head -n 1 <&$x' &
      cat p; echo b >300; wait`,
    expected: 'a\nb\n',
  },
  {
    title: 'a pipe that a command has used by itself still connects to others',
    script: `$on sh -c 'own() { for i in $(seq 20); do echo $i >p & read x <p; wait; done; echo $x; }
        own; : >q; cat p; own; : >q; echo b >p' >out &
      cat q; echo a >p; cat q p; wait; cat out`,
    expected: 'b\n20\na\n20\n',
  },
  {
    title: 'a pipe can be changed, renamed and replaced on either machine',
    script: `show='stat -c "%a %h %F" p p 2>&- | uniq'
      for where in '' "$on"; do
        for change in 'mkfifo -m 644 a; mv a p' 'chmod 640 p' 'ln p b' 'rm b' 'mv p c' 'mv c p' 'rm p'; do
          $where sh -c "$change"; $on sh -c "$show"
        done
      done`,
    expected: '644 1 fifo\n640 1 fifo\n640 2 fifo\n640 1 fifo\n640 1 fifo\n'.repeat(2),
  },
  {
    title: 'a daemon can use a pipe after its command has exited',
    script: `$on sh -c 'setsid -f sh -c "exec >/dev/null 2>&1; : >q; read x <p; echo \\$x >q"; : <q'
      echo late >p; cat q`,
    expected: 'late\n',
  },
  {
    title: 'the export policy applies',
    script: `mkdir -p ~/.gnupg; mkfifo ~/.gnupg/p; exec 3<>~/.gnupg/p; echo secret >&3
      $on sh -c 'exec 2>&-; head -n 1 ~/.gnupg/p; echo $?; echo >~/.gnupg/p; echo $?' 3>&-; rm ~/.gnupg/p`,
    expected: 'secret\n0\n0\n',
    expectedThroughDsh: /^1\n2\ndsh: .*\.gnupg\/p.*--allow/,
  },
  {
    title: 'a reader that would miss data is refused',
    script: `exec 3<>p; $on bash -c 'exec 4>p; echo a >&4; head -n 1 p 2>&-; echo $?' 3>&-`,
    expected: 'a\n0\n',
    expectedThroughDsh: /^1\ndsh: .*cannot read the named pipe .*\n$/,
  },
];
