/** The entry point of dshd. Parses the command line, then starts the daemon or generates a key. */
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { printOrExit } from '../cli/program.ts';
import { createDshd } from '../cli/programs/dshd.ts';
import { orUndefined } from '../core/result.ts';
import { daemonSocketPaths } from '../clients/daemon/control-client.ts';
import { printLine } from '../os/streams/print.ts';
import { verifyPrivateDirectory, privatePaths } from '../installation/private-directory.ts';
import { setProcessName } from '../os/processes/process-tree.ts';
import { isWritable } from '../os/read-files.ts';
import { keepHeapSmall } from '../os/processes/small-heap.ts';
import { openReadinessPipe, startInBackground } from '../os/processes/daemonize.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import { describeError, findBug, formatStack } from '../os/system-error.ts';
import { generateKey } from './settings/key-file.ts';
import { openLog, type Log } from './log.ts';
import { probeMountSupport } from './measurement/mount-monitor.ts';
import { type DshdOptions, readOptions } from './options.ts';
import { startDaemon, type Daemon } from './daemon.ts';

const exitStatuses = { startupFailed: 1, crashed: 3 } as const;

const reportReadiness = openReadinessPipe();

async function main(): Promise<void> {
  const { dshd, keygen } = createDshd();
  keygen.action((file) => {
    // Reject daemon options before `keygen`. Otherwise, `dshd --key FILE keygen` would print a
    // secret that the user meant to write to FILE.
    if (process.argv[2] !== 'keygen') keygen.error('keygen does not accept daemon options');
    printOrExit('dshd', generateKey(file));
  });
  dshd.action(async () => {
    const options = readOptions(dshd);
    if (options.probeMount) printOrExit('dshd', `${await probeMountSupport()}\n`);
    else if (options.background && !reportReadiness) await launchInBackground(options);
    else await runDaemon(options);
  });
  await dshd.parseAsync();
}

async function launchInBackground(options: DshdOptions): Promise<void> {
  const pid = await startInBackground(findNativeProgram('dsh-node'), process.argv.slice(1));
  if (options.printPid) printOrExit('dshd', `${pid}\n`);
}

async function runDaemon(options: DshdOptions): Promise<void> {
  keepHeapSmall();
  // On a busy host, V8's marking task spins. Allocations still drive incremental marking.
  setFlagsFromString('--no-incremental-marking-task');

  const socketPath = chooseSocketPath(options);
  setProcessTitle(options.socket === undefined ? ['--socket', socketPath] : []);

  const log = openLog(options.log);
  const daemon = await startDaemon(options, socketPath, log).catch((error: unknown) => {
    // A wrapped error may be the user's, such as a syntax error in a policy.
    if (findBug(error) === error) log(formatStack(error));
    throw error;
  });
  handleProcessEvents(daemon, log);
  process.chdir('/');
  reportReadiness?.();
}

function handleProcessEvents(daemon: Daemon, log: Log): void {
  const shutDown = (): void => {
    daemon.close();
    process.exit(0);
  };
  process.on('unhandledRejection', (error) => log(`a task has failed: ${formatStack(error)}`));
  // An uncaught error may have broken one component while the others continue, so exit. A restart
  // restores a consistent state, because each user's agent reports its jobs to the new daemon.
  process.on('uncaughtException', (error) => {
    log(`exiting after an unexpected error: ${formatStack(error)}`);
    process.exit(exitStatuses.crashed);
  });
  process.on('SIGTERM', shutDown);
  process.on('SIGINT', shutDown);
  process.on('SIGHUP', () => void daemon.reload());
}

/**
 * Makes `ps` and `pgrep` show dshd and its options instead of Node.js. dshctl finds a daemon by the
 * socket in its title.
 */
function setProcessTitle(impliedOptions: readonly string[]): void {
  process.title = ['dshd', ...process.argv.slice(2), ...impliedOptions].join(' ');
  // The title has also set the short name, to its first 15 characters.
  setProcessName('dshd');
}

/**
 * Returns the path of the control socket. Without --socket, this is the system-wide path or, if
 * /run/dsh is not writable, a path in the user's private directory, /tmp/dsh-UID.
 */
function chooseSocketPath({ socket }: DshdOptions): string {
  if (socket !== undefined) return socket;
  const paths = daemonSocketPaths(process.env);
  const systemPath = paths.at(-1)!;
  orUndefined(() => mkdirSync(dirname(systemPath), { recursive: true }));
  if (isWritable(dirname(systemPath)) || paths.length === 1) return systemPath;
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  return paths[0]!;
}

await main().catch((error: unknown) => {
  if (reportReadiness) reportReadiness(describeError(error));
  else printLine(2, `dshd: ${describeError(error)}`);
  process.exit(exitStatuses.startupFailed);
});
