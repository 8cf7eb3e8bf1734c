/**
 * The entry point of `dsh --detach=NODE`, which `native/client/detach/submit.c` executes with the
 * request on stdin. The arguments are NODE, a word that is empty without `-q`, and those of dsh.
 */
import { readFileSync } from 'node:fs';
import { exitStatuses } from '../core/outcome.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { decodeRequest } from '../core/wire/request.ts';
import { restoreHiddenVariables } from '../os/processes/hidden-variables.ts';
import { printLine } from '../os/streams/print.ts';
import { readLaunch } from '../os/processes/process-attributes.ts';
import { handOver } from './caller/submit.ts';
import { logIfHandoverBug } from './error-log.ts';

const [node = '', quiet, ...args] = process.argv.slice(2);
const report = (message: string): void => printLine(2, `dsh: ${cleanText(message, Infinity)}`);

async function main(): Promise<void> {
  const request = decodeRequest(readFileSync(0));
  if (!request.ok) throw new Error(request.reason);
  const own = readLaunch(process.pid);
  const { hasWithheldInput } = request.value;
  const launch = { ...own, arguments: own.arguments.slice(-args.length), hasWithheldInput };
  await handOver(node, request.value, launch, quiet ? undefined : report);
}

restoreHiddenVariables();
main().catch((error: unknown) => {
  logIfHandoverBug(error);
  const { message, status } = error as Error & { status?: number };
  report(message);
  process.exitCode = status === exitStatuses.notFound ? status : exitStatuses.notStarted;
});
