/** A command on h2 that waits for a signal, to measure how long the signal takes. */
import type { UserSession } from './user-session.ts';

/** A running command. Call only one of its functions. */
export interface Waiter {
  /** Sends SIGINT, and returns the milliseconds until dsh has exited. */
  timeInterrupt(): Promise<number>;
  /** Sends SIGTERM. For a detached job, the times include the startup of `dshctl kill`. */
  timeTermination(): Promise<Termination>;
}

/** The milliseconds from a signal until the remote handler runs, and until dsh has exited. */
export interface Termination {
  readonly handler: number;
  readonly exit: number;
}

/**
 * `bash waiter NAME SCRIPT` creates the file NAME, and runs SCRIPT once the file `go` exists. It
 * records the time of SIGTERM in the node's /dev/shm/NAME, and then exits.
 */
const waiter = `exec 3>/dev/shm/$1 4<&0
trap 'echo $EPOCHREALTIME >&3; exit' TERM INT
echo >$1
[ -z "$2" ] || { until [ -e go ]; do sleep 0.1; done; eval "$2"; } <&4 &
while :; do sleep 600 & wait $!; done`;

/**
 * Starts the command, and waits until it runs.
 *
 * @param script The quoted argument SCRIPT, followed by any redirections of dsh.
 */
export async function startWaiter(
  session: UserSession,
  name: string,
  { script = '', isDetached = false } = {},
): Promise<Waiter> {
  const command = `-H h2 bash waiter ${name} ${script}`;
  const start = isDetached
    ? `dsh --detach ${command} >${name}.id; dshctl wait $(cat ${name}.id)`
    : `dsh ${command} | wc -c`;
  const result = session.run(`[ -e waiter ] || cat >waiter <<'END'\n${waiter}\nEND\n${start}`);
  const exitMs = result.then(() => Date.now());
  await session.waitForFile(name);

  /** Returns when the signal was sent. */
  function send(signal: NodeJS.Signals): number {
    if (isDetached) void session.run(`dshctl kill -s ${signal} $(cat ${name}.id)`);
    else session.signalClient(name, signal);
    return Date.now();
  }

  return {
    async timeInterrupt() {
      const startMs = send('SIGINT');
      return (await exitMs) - startMs;
    },
    async timeTermination() {
      const startMs = send('SIGTERM');
      const handlerMs = 1000 * Number(await session.waitForFile(`/dev/shm/${name}`, 'h2'));
      return { handler: handlerMs - startMs, exit: (await exitMs) - startMs };
    },
  };
}
