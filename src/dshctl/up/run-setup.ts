/** Runs the setup program (`setup/main.ts`) on a host, to start or stop the host's dshd. */
import { readFileSync } from 'node:fs';
import { validate } from '../../core/schema.ts';
import { PRIVATE_DIRECTORY_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { dshexecCommand } from '../../system/remote-shell.ts';
import type { RemoteShell } from '../remote-shell.ts';
import { expectSuccess, type Host, parseRemoteJson, runOnHost } from '../remote-command.ts';
import { installationRoot } from '../../system/installation.ts';
import {
  RESPONSE_PREFIX,
  responseSchema,
  type SetupRequest,
  type SetupResponse,
  type StartRequest,
} from './setup/protocol.ts';
import { startSlurmStep } from './slurm.ts';

/**
 * Starts or reloads dshd on a host, and returns a summary of what was done.
 *
 * @throws If the host is unreachable or dshd fails to start.
 */
export async function startDaemon(
  host: Host,
  shell: RemoteShell,
  settings: Omit<StartRequest, 'op' | 'isSlurmStep'>,
): Promise<string> {
  const isSlurmStep = host.destination.startsWith('slurm:');
  const program = buildSetupProgram({ op: 'start', ...settings, isSlurmStep });
  // Despite its name, `dshexec --probe` reads a JavaScript program from stdin and runs it.
  const command = `exec ${quoteForShell(`${settings.prefix}/bin/dshexec`)} --probe`;
  const output = isSlurmStep
    ? await startSlurmStep(host, shell, command, program)
    : expectSuccess(await runOnHost(host, shell, command, program));
  return parseResponse(output).summary ?? '';
}

/**
 * Runs the setup program with an `inspect` or `stop` request, using whichever version of dsh the
 * host has. If dsh is missing on the host and there is no daemon to stop, the response is empty.
 *
 * @throws With a suggested fix, if the request fails.
 */
export async function sendInspectOrStop(
  host: Host,
  shell: RemoteShell,
  request: Exclude<SetupRequest, StartRequest>,
): Promise<SetupResponse> {
  const dshexec = host.isLocal
    ? quoteForShell(`${installationRoot()}/bin/dshexec`)
    : dshexecCommand(process.env);
  const result = await runOnHost(
    host,
    shell,
    `exec ${dshexec} --probe`,
    buildSetupProgram(request),
  );
  if (result.status !== NOT_FOUND_STATUS) {
    try {
      return parseResponse(expectSuccess(result));
    } catch (error) {
      throw new Error(`${(error as Error).message}; run dshctl down on that node`, {
        cause: error,
      });
    }
  }
  const script = `${CHECK_STOPPED_SCRIPT}; ${fallbackScripts[request.op]}; exit 0`;
  const { status, stdout } = await runOnHost(host, shell, script);
  if (status === 0) return { transports: stdout.match(/^[0-9a-f]{32}$/gm) ?? [] };
  const fix = `repair it with dshctl up ${host.destination}, then run dshctl down again`;
  throw new Error(`dsh or its Node.js is missing on that node; ${fix}`);
}

/** The exit status when dshexec, Node.js or one of its libraries is missing. */
const NOT_FOUND_STATUS = 127;

/**
 * A script that succeeds if the user is not root and runs no dshd of their own. It is used when dsh
 * is missing on a host. That is normal after a reboot, which removes the user's copy of dsh and
 * stops their daemon, so that nothing is left to stop.
 */
const CHECK_STOPPED_SCRIPT = [
  PRIVATE_DIRECTORY_FUNCTION,
  '[ "$(id -u)" -ne 0 ] || exit 1',
  'find_private_directory temporary; [ $? -eq 1 ] || exit 1',
  'grep -qF " $private/dshd.sock" /proc/net/unix; [ $? -eq 1 ] || exit 1',
].join('; ');

/** What remains of each request after a reboot, which spares the persistent directory. */
const fallbackScripts = {
  inspect: 'find_private_directory persistent && ls "$private/transports"',
  stop: 'find_private_directory persistent && rm -rf "$private/files" "$private/history" "$private/profiles" "$private/transports" && rmdir "$private"',
};

/** Returns the source text of the setup program, preceded by the request that it must handle. */
function buildSetupProgram(request: SetupRequest): string {
  const program = readFileSync(`${installationRoot()}/dist/up-setup.js`, 'utf8');
  return `globalThis.dshSetupRequest = ${JSON.stringify(request)};\n${program}`;
}

function parseResponse(output: string): SetupResponse {
  const line = output.split('\n').find((each) => each.startsWith(RESPONSE_PREFIX));
  const response = parseRemoteJson(line?.slice(RESPONSE_PREFIX.length) ?? '');
  if (!response) throw new Error('dshexec exited without a response');
  const result = validate(responseSchema, response);
  if (!result.ok) throw new Error(`dshexec sent an invalid response: ${result.reason}`);
  return result.value;
}
