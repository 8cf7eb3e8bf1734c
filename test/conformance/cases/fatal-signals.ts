/** Conformance cases for commands that are terminated by a signal. */
import type { Case } from '../case.ts';

const names = [
  'HUP',
  'INT',
  'QUIT',
  'ILL',
  'TRAP',
  'ABRT',
  'BUS',
  'FPE',
  'KILL',
  'USR1',
  'SEGV',
  'USR2',
  'PIPE',
  'ALRM',
  'TERM',
  'STKFLT',
  'XCPU',
  'XFSZ',
  'VTALRM',
  'PROF',
  'IO',
  'PWR',
  'SYS',
] as const;

const realTimeCases: readonly Case[] = [34, 35, 50, 64].map((signal) => ({
  name: `reports termination by real-time signal ${signal}`,
  run: `exec 2>/dev/null; $dsh perl -e 'kill ${signal} => $$; sleep 60'; echo $?`,
  expected: { stdout: `${128 + signal}\n` },
}));

/** Cases in which the command kills itself, and the caller must see the same signal. */
export const fatalSignalCases: readonly Case[] = [
  ...names.map((name) => ({
    name: `reports termination by SIG${name}`,
    // Perl ignores SIGFPE.
    run: `exec $dsh perl -e '$SIG{FPE} = "DEFAULT"; kill ${name} => $$; sleep 60'`,
    expected: { exit: `SIG${name}` as NodeJS.Signals },
  })),
  ...realTimeCases,
  {
    name: 'gives the calling shell status 128 plus the signal number',
    run: "exec 2>/dev/null; $dsh sh -c 'kill -TERM $$'; echo $?; $dsh sh -c 'kill -KILL $$'; echo $?",
    expected: { stdout: '143\n137\n' },
  },
  {
    name: 'delivers the output written before the signal',
    run: "exec $dsh sh -c 'echo out; echo err >&2; kill -KILL $$'",
    expected: { exit: 'SIGKILL', stdout: 'out\n', stderr: 'err\n' },
  },
  {
    name: 'lets a shell command report the signal of its child as a status',
    run: "exec $dsh bash -c '(kill -TERM $BASHPID); echo $?' 2>/dev/null",
    expected: { stdout: '143\n' },
  },
  {
    name: 'leaves no core file if the core limit is 0',
    run: "exec $dsh sh -c 'ulimit -c 0; kill -SEGV $$'",
    expected: { exit: 'SIGSEGV', files: {} },
  },
];
