/** Conformance cases for signals that are sent to dsh. */
import { constants } from 'node:os';
import { type Case, type Step, unreadPipe } from '../case.ts';

type SignalName = keyof typeof constants.signals;

/** Signals whose default action terminates the process. */
const fatalSignals = [
  'SIGHUP',
  'SIGINT',
  'SIGQUIT',
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
  'SIGALRM',
  'SIGVTALRM',
  'SIGPROF',
  'SIGIO',
  'SIGPWR',
] as const;

/**
 * Signals that dsh does not forward, because it uses them itself or treats them as terminal events.
 */
const unforwardedSignals = ['SIGPIPE', 'SIGWINCH', 'SIGURG', 'SIGCHLD'] as const;

/** Returns a script that runs `prepare` in Perl, prints `ready`, and then runs `then`. */
function perl(prepare: string, then = 'sleep 30'): string {
  return `exec $dsh perl -e '$| = 1; ${prepare}; print "ready\\n"; ${then}'`;
}

function sendWhenReady(signal: SignalName): readonly Step[] {
  return [{ after: 'ready\n', signal }];
}

/**
 * A Perl program that stops a command once it is ready and then continues it. Bash is sometimes too
 * slow to observe the stop.
 */
const jobControl = String.raw`use POSIX ":sys_wait_h"; pipe(our $out, our $in); my $pid = fork;
  if (!$pid) { setpgrp; open(STDOUT, ">&", $in); close $in; exec @ARGV }
  close $in; <$out>; kill TSTP => $pid; waitpid($pid, WUNTRACED);
  print "stopped by ", WSTOPSIG(${'${^CHILD_ERROR_NATIVE}'}), "
"; kill CONT => $pid; print <$out>;
  waitpid($pid, 0); print "exited with ", $? >> 8, "
";`;

const withoutPrefix = (signal: string): string => signal.slice('SIG'.length);

/**
 * Cases in which the command catches, ignores, or is stopped or terminated by a forwarded signal.
 */
export const signalCases: readonly Case[] = [
  ...[...fatalSignals, 'SIGCONT' as const].map((signal) => ({
    name: `delivers ${signal} to a handler`,
    run: perl(`$SIG{${withoutPrefix(signal)}} = sub { print "caught\\n"; exit 3 }`),
    steps: sendWhenReady(signal),
    expected: { exit: 3, stdout: 'ready\ncaught\n' },
  })),
  ...unforwardedSignals.map((signal) => ({
    name: `delivers ${signal} to a handler`,
    run: perl(`$SIG{${withoutPrefix(signal)}} = sub { print "caught\\n"; exit 3 }`, 'sleep 3'),
    steps: sendWhenReady(signal),
    expected: { exit: 3, stdout: 'ready\ncaught\n' },
    difference: {
      on: ['remote'],
      exit: 0,
      stdout: 'ready\n',
      reason: 'signals that are not forwarded',
    },
  })),
  ...fatalSignals.map((signal) => ({
    name: `terminates on ${signal} without a handler`,
    run: perl('0'),
    steps: sendWhenReady(signal),
    expected: { exit: signal, stdout: 'ready\n' },
  })),
  ...fatalSignals.map((signal) => ({
    name: `keeps running if ${signal} is ignored`,
    run: perl(`$SIG{${withoutPrefix(signal)}} = "IGNORE"`, '<STDIN>; print "on\\n"; exit 4'),
    // Stdin is closed right after the signal.
    steps: sendWhenReady(signal),
    expected: { exit: 4, stdout: 'ready\non\n' },
  })),
  {
    name: 'delivers consecutive signals in order',
    run: perl(
      '$SIG{$_} = sub { print "$_[0]\\n" } for qw(HUP USR1 USR2); $SIG{TERM} = sub { exit 5 }',
      'sleep 30 while 1',
    ),
    steps: [
      { after: 'ready\n', signal: 'SIGUSR1' },
      { after: 'USR1\n', signal: 'SIGUSR2' },
      { after: 'USR2\n', signal: 'SIGHUP' },
      { after: 'HUP\n', signal: 'SIGTERM' },
    ],
    expected: { exit: 5, stdout: 'ready\nUSR1\nUSR2\nHUP\n' },
  },
  {
    name: 'delivers SIGHUP after an ignored SIGTERM',
    run: perl(
      '$SIG{TERM} = "IGNORE"; $SIG{HUP} = sub { print "hung up\\n"; exit 6 }',
      'sleep 30 while 1',
    ),
    steps: [
      { after: 'ready\n', signal: 'SIGTERM' },
      { after: 'ready\n', signal: 'SIGHUP' },
    ],
    expected: { exit: 6, stdout: 'ready\nhung up\n' },
  },
  {
    name: 'lets a shell trap clean up on SIGTERM',
    run: `exec $dsh sh -c '>temporary; trap "rm temporary; echo clean; exit 1" TERM; echo ready; read line; echo end'`,
    // The input stays open until the trap has run.
    steps: [{ after: 'ready\n', signal: 'SIGTERM' }, { after: 'clean\n' }],
    expected: { exit: 1, files: {} },
  },
  {
    name: 'delivers SIGTSTP to a handler',
    run: perl('$SIG{TSTP} = sub { print "stopping\\n"; exit 8 }'),
    steps: sendWhenReady('SIGTSTP'),
    expected: { exit: 8, stdout: 'ready\nstopping\n' },
  },
  {
    name: 'delivers a SIGTSTP that arrives while it is blocked',
    run: perl(
      `use POSIX; my ($tstp, $got) = (POSIX::SigSet->new(SIGTSTP), POSIX::SigSet->new);
        sigprocmask(SIG_BLOCK, $tstp); $SIG{TSTP} = sub { print "stopping\n"; exit 8 }`,
      `do { select(undef, undef, undef, 0.1); sigpending($got) } until $got->ismember(SIGTSTP);
        select(undef, undef, undef, 0.1); sigprocmask(SIG_UNBLOCK, $tstp); sleep 30`,
    ),
    steps: sendWhenReady('SIGTSTP'),
    expected: { exit: 8, stdout: 'ready\nstopping\n' },
  },
  {
    name: 'stops on SIGTSTP and continues on SIGCONT',
    run: `exec perl -e '${jobControl}' $dsh perl -e '$| = 1; $SIG{CONT} = sub { print "on\n"; exit 9 }; print "ready\n"; sleep 30 while 1'`,
    expected: { stdout: 'stopped by 20\non\nexited with 9\n' },
  },
  {
    name: 'terminates on SIGTERM while the output pipe is full',
    run: `${unreadPipe}; $dsh yes >&5 & await isFull; kill $!; wait $! 2>/dev/null; echo $?`,
    expected: { stdout: '143\n' },
  },
  {
    name: 'terminates on SIGTERM from timeout(1)',
    run: 'timeout 0.5 $dsh sleep 30; echo $?',
    expected: { stdout: '124\n' },
  },
  {
    name: 'terminates on SIGINT from timeout(1)',
    run: 'timeout -s INT 0.5 $dsh sleep 30; echo $?',
    expected: { stdout: '124\n' },
  },
];
