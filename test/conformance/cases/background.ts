/** Conformance cases for background processes. */
import type { Case } from '../case.ts';

/** Shell code that polls until the file `go` exists. */
const waitForGo = 'until [ -e go ]; do sleep 0.01; done';

const killedRemotely = {
  on: ['remote'],
  reason: 'on a remote node, processes left in the session are killed when the command exits',
} as const satisfies Case['skip'];

/**
 * Shell code that keeps the command alive until its daemon has created the file `daemon`. `setsid
 * -f` exits before its child has left the session, and until then the child would be killed with
 * the command.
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
    run: `$dsh sh -c '{ ${waitForGo}; } & echo left; exit 5' >out 2>&1; echo $?; >go; cat out`,
    expected: { stdout: '5\nleft\n' },
  },
  {
    name: 'leaves a background child running',
    run: `$dsh sh -c '{ ${waitForGo}; echo late >late; } >/dev/null 2>&1 </dev/null &'; >go; await [ -s late ]`,
    skip: killedRemotely,
  },
  {
    name: 'leaves a nohup child running',
    run: `$dsh sh -c 'nohup sh -c "${waitForGo}; echo late >late" >/dev/null 2>&1 </dev/null &'; >go; await [ -s late ]`,
    skip: killedRemotely,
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
