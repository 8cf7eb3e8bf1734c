/** dshd: the daemon on every node. Reads the command line, and starts the daemon or prints an error. */
import { accessSync, constants, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { helpText } from '../core/text/option-table.ts';
import { daemonSocketPath } from '../node/control-client.ts';
import { openOwnDirectory, ownPaths } from '../node/own-directory.ts';
import { keepHeapSmall } from '../node/small-heap.ts';
import { openReport, startInBackground } from './background.ts';
import { generateKey } from './key-file.ts';
import { describeError, openLog } from './log.ts';
import { type DshdOptions, dshdOptions, readCommandLine } from './options.ts';
import { runDaemon } from './run.ts';

declare const DSH_VERSION: string;

const exitStatuses = { setUpFailed: 1, misuse: 2, failed: 3 } as const;

async function main(words: readonly string[]): Promise<void> {
  if (words[0] === 'keygen') {
    printKey(words.slice(1));
    return;
  }
  const report = openReport();
  const line = readWords(words);
  if (line.kind === 'help')
    print(`Usage: dshd [OPTION]...\n       dshd keygen [FILE]\n\n${helpText(dshdOptions)}`);
  else if (line.kind === 'version') print(`dshd ${DSH_VERSION}\n`);
  else if (line.kind === 'error') fail(line.reason, exitStatuses.misuse);
  else if (line.options.background && !report) await launch(line.options, words);
  else await serve(line.options, report);
}

function printKey(words: readonly string[]): void {
  const [file] = words;
  if (words.length > 1 || file === '' || file?.startsWith('-')) {
    fail(`keygen '${words.join(' ')}': expected dshd keygen [FILE]`, exitStatuses.misuse);
    return;
  }
  try {
    print(generateKey(file));
  } catch (error) {
    fail((error as Error).message, exitStatuses.setUpFailed);
  }
}

function readWords(words: readonly string[]): ReturnType<typeof readCommandLine> {
  try {
    return readCommandLine(words);
  } catch (error) {
    return { kind: 'error', reason: (error as Error).message };
  }
}

async function launch(options: DshdOptions, words: readonly string[]): Promise<void> {
  const started = await startInBackground(words);
  if (!started.ok) fail(started.reason, exitStatuses.setUpFailed);
  else if (options.printPid) print(`${started.pid}\n`);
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

function print(text: string): void {
  process.stdout.write(text);
}

function fail(reason: string, status: number): void {
  process.stderr.write(`dshd: ${reason}\n`);
  process.exitCode = status;
}

await main(process.argv.slice(2));
