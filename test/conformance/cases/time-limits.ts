/** Conformance cases for time limits. */
import { type Case, unreadPipe } from '../case.ts';

/** Cases in which `dsh --timeout` must behave like timeout(1). */
export const timeLimitCases: readonly Case[] = [
  {
    name: 'exits with status 124 when the limit expires',
    run: 'exec $on --timeout 0.3 -- sleep 60',
    directRun: 'timeout 0.3 sleep 60; exit $?',
    expected: { exit: 124 },
  },
  {
    name: 'propagates the status of a command that finishes in time',
    run: "exec $on --timeout 50 -- sh -c 'echo done; exit 3'",
    directRun: "timeout 50 sh -c 'echo done; exit 3'; exit $?",
    expected: { exit: 3, stdout: 'done\n' },
  },
  {
    name: 'lets the command clean up on SIGTERM',
    run: `exec $on --timeout 2 -- perl -e '$| = 1; $SIG{TERM} = sub { print "cleaned\\n"; exit 9 }; sleep 60'`,
    directRun: `timeout 2 perl -e '$| = 1; $SIG{TERM} = sub { print "cleaned\\n"; exit 9 }; sleep 60'; exit $?`,
    expected: { exit: 124, stdout: 'cleaned\n' },
  },
  {
    name: 'kills a command that ignores SIGTERM',
    run: `DSH_GRACE=2 $on --timeout 2 -- perl -e '$SIG{TERM} = "IGNORE"; sleep 60'; echo $?`,
    // timeout(1) would report its SIGKILL instead of status 124.
    directRun: `exec 2>/dev/null; timeout -k 2 2 perl -e '$SIG{TERM} = "IGNORE"; sleep 60'; echo 124`,
    expected: { stdout: '124\n' },
  },
  {
    name: 'expires while the output pipe is full',
    run: `${unreadPipe}; $on --timeout 1 -- yes >&5; echo $?
      DSH_GRACE=2 $on --timeout 1 -- sh -c 'trap "" TERM; yes' >&5; echo $?`,
    // timeout(1) would report its SIGKILL instead of status 124.
    directRun: `${unreadPipe}; timeout 1 yes >&5; echo $?; echo 124`,
    expected: { stdout: '124\n124\n' },
  },
];
