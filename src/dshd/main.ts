/** dshd: the daemon on every node. Reads the command line, and starts the daemon or prints an error. */
import { accessSync, constants, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { printOrExit } from '../cli/program.ts';
import { createDshd } from '../cli/programs/dshd.ts';
import { daemonSocketPath } from '../system/control-client.ts';
import { openOwnDirectory, ownPaths } from '../system/private-directory.ts';
import { keepHeapSmall } from '../system/small-heap.ts';
import { openReport, startInBackground } from './daemonize.ts';
import { generateKey } from './key-file.ts';
import { describeError, openLog } from './log.ts';
import { applyConfigFile, type DshdOptions, readOptions } from './options.ts';
import { runDaemon } from './daemon.ts';

const exitStatuses = { setUpFailed: 1, failed: 3 } as const;

async function main(): Promise<void> {
  const { dshd, keygen } = createDshd();
  keygen.action((file) => {
    // `dshd --key FILE keygen` must not print the secret that was meant for FILE.
    if (process.argv[2] !== 'keygen') keygen.error('keygen takes no options of the daemon');
    printKey(file);
  });
  dshd.on('option:config', (path: string) => applyConfigFile(dshd, path));
  dshd.action(async () => {
    const options = readOptions(dshd);
    const report = openReport();
    await (options.background && !report ? launch(options) : serve(options, report));
  });
  await dshd.parseAsync();
}

function printKey(file: string | undefined): void {
  try {
    printOrExit('dshd', generateKey(file));
  } catch (error) {
    fail((error as Error).message, exitStatuses.setUpFailed);
  }
}

async function launch(options: DshdOptions): Promise<void> {
  const started = await startInBackground(process.argv.slice(2));
  if (!started.ok) fail(started.reason, exitStatuses.setUpFailed);
  else if (options.printPid) printOrExit('dshd', `${started.pid}\n`);
}

async function serve(options: DshdOptions, report: ReturnType<typeof openReport>): Promise<void> {
  keepHeapSmall();
  try {
    const log = openLog(options.log);
    const daemon = await runDaemon(options, socketPathOf(options), log);
    const end = (): void => {
      daemon.close();
      process.exit(0);
    };
    // After an error, a part of the daemon may be dead while the others go on. A new one is whole, and the
    // agents tell it of their jobs.
    process.on('uncaughtException', (error) => {
      log(`ends after an unexpected error: ${error.stack ?? error.message}`);
      process.exit(exitStatuses.failed);
    });
    process.on('SIGTERM', end);
    process.on('SIGINT', end);
    process.on('SIGHUP', () => void daemon.reload());
    process.chdir('/');
    report?.();
  } catch (error) {
    const reason = describeError(error);
    if (report) report(reason);
    else fail(reason, exitStatuses.setUpFailed);
    process.exitCode = exitStatuses.setUpFailed;
  }
}

/** The socket for all users, or this user's own if /run/dsh is not writable. */
function socketPathOf({ socket }: DshdOptions): string {
  if (socket !== undefined) return socket;
  const paths = daemonSocketPath(process.env);
  const system = paths.at(-1)!;
  if (isWritable(dirname(system)) || paths.length === 1) return system;
  openOwnDirectory(ownPaths.temporary(), { create: true });
  return paths[0]!;
}

function isWritable(directory: string): boolean {
  try {
    mkdirSync(directory, { recursive: true });
    accessSync(directory, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function fail(reason: string, status: number): void {
  process.stderr.write(`dshd: ${reason}\n`);
  process.exitCode = status;
}

await main();
