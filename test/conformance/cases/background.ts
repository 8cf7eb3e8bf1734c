/** Conformance cases for background processes. */
import type { Case } from '../case.ts';

/** Shell code that polls until the file `go` exists. */
const waitForGo = 'until [ -e go ]; do sleep 0.01; done';

/**
 * Shell code that keeps the command alive until its daemon has created the file `daemon`. `setsid
 * -f` exits before its child has left the session, and until then the child is not a daemon.
 */
const waitForDaemon = 'until [ -e daemon ]; do sleep 0.01; done; rm daemon';

/**
 * Cases in which the command starts children that may outlive it, or runs in the background itself.
 */
export const backgroundCases: readonly Case[] = [
  {
    name: 'waits for a background child',
    run: "exec $dsh sh -c '(echo child; exit 3) & wait $!; echo $?'",
    expected: { stdout: 'child\n3\n' },
  },
  {
    name: 'returns while a child with redirected output is still running',
    run: `$dsh sh -c '{ ${waitForGo}; } >/dev/null 2>&1 & echo left'; echo $?; >go`,
    expected: { stdout: 'left\n0\n' },
  },
  {
    name: 'returns while a child still holds stdout',
    run: `{ await sh -c 'grep -qs waiting log || [ -e returned ]'; ls returned 2>/dev/null; >go; } &
      $dsh sh -c '{ ${waitForGo}; } & echo left; exit 5' >out 2>log; status=$?
      >returned; wait $!; echo $status; cat out; rm log`,
    expected: { stdout: 'returned\n5\nleft\n' },
    difference: { on: ['remote'], stdout: '5\nleft\n', reason: 'background processes' },
  },
  {
    name: 'completes the output of a process substitution',
    run: `$dsh bash -c 'seq 100000 | tee >(sort | gzip >out.gz) >/dev/null' 2>&1 | grep -v ^dsh:
      gzip -d <out.gz | wc -l; rm out.gz`,
    expected: { stdout: '100000\n' },
  },
  {
    name: 'leaves a background child running',
    run: `$dsh sh -c '{ ${waitForGo}; echo late >late; } >/dev/null 2>&1 </dev/null &'; >go; await [ -s late ]`,
  },
  {
    name: 'leaves a nohup child running',
    run: `$dsh sh -c 'nohup sh -c "${waitForGo}; echo late >late" >/dev/null 2>&1 </dev/null &'; >go; await [ -s late ]`,
  },
  {
    name: 'leaves a daemon in its own session running',
    run: `$dsh sh -c 'setsid -f sh -c ">daemon; ${waitForGo}; echo late >late" >/dev/null 2>&1 </dev/null; ${waitForDaemon}'; echo $?; >go; await [ -s late ]`,
    expected: { stdout: '0\n' },
  },
  {
    name: 'delivers output that a daemon writes after the command exits',
    run: `$dsh sh -c 'setsid -f sh -c "trap : PIPE; >daemon; ${waitForGo}; echo late 2>/dev/null; >done"; ${waitForDaemon}' >out; >go; await [ -e done ]; cat out; rm out`,
    expected: { stdout: 'late\n' },
    difference: { on: ['remote'], stdout: '', reason: 'output after exit' },
  },
  {
    name: 'runs many background commands concurrently',
    run: 'for i in {1..8}; do $dsh sh -c "echo $i; exit $i" & done >out; for i in %{1..8}; do wait $i; echo $?; done; sort -n out; rm out',
    expected: { stdout: '1\n2\n3\n4\n5\n6\n7\n8\n1\n2\n3\n4\n5\n6\n7\n8\n' },
  },
];
