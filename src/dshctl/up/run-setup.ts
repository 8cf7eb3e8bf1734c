/** Runs the service program (`service/main.ts`) on a host, to start or stop its dshd. */
import { readFileSync } from 'node:fs';
import { validate } from '../../core/schema.ts';
import { OPEN_OWN_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { dshexecCommand, quoteForShell } from '../../core/text/shell-command.ts';
import type { RemoteShell } from '../exit-status.ts';
import { expectSuccess, type Host, parseAnswer, runOn } from '../remote-command.ts';
import { ownRoot } from './installation.ts';
import {
  RESPONSE_PREFIX,
  responseSchema,
  type ServiceRequest,
  type ServiceResponse,
  type StartRequest,
} from './setup/protocol.ts';
import { startSlurmStep } from './slurm.ts';

/** Starts or reloads dshd, and returns what was done. Throws an Error of one line. */
export async function startDaemon(
  host: Host,
  shell: RemoteShell,
  settings: Omit<StartRequest, 'op' | 'isSlurmStep'>,
): Promise<string> {
  const isSlurmStep = host.destination.startsWith('slurm:');
  const program = serviceProgram({ op: 'start', ...settings, isSlurmStep });
  const command = `exec ${quoteForShell(`${settings.prefix}/bin/dshexec`)} --probe`;
  const output = isSlurmStep
    ? await startSlurmStep(host, shell, command, program)
    : expectSuccess(await runOn(host, shell, command, program));
  return parseResponse(output).summary ?? '';
}

/** Sends a request of `dshctl down` to whichever dsh the host has. Throws an Error of one line. */
export async function requestShutdown(
  host: Host,
  shell: RemoteShell,
  request: Exclude<ServiceRequest, StartRequest>,
): Promise<ServiceResponse> {
  const dshexec = host.isHere
    ? quoteForShell(`${ownRoot()}/bin/dshexec`)
    : dshexecCommand(process.env['DSH_EXEC']);
  const result = await runOn(host, shell, `exec ${dshexec} --probe`, serviceProgram(request));
  if (result.status !== NOT_FOUND) {
    try {
      return parseResponse(expectSuccess(result));
    } catch (error) {
      throw new Error(`${(error as Error).message}; run dshctl down there`, { cause: error });
    }
  }
  const script = [IS_STOPPED, ...(request.op === 'stop' ? [REMOVE_FILE_CACHE] : [])].join('; ');
  if ((await runOn(host, shell, script)).status === 0) return {};
  const fix = `repair it with dshctl up ${host.destination}, then run dshctl down again`;
  throw new Error(`dsh or its Node.js is missing there; ${fix}`);
}

/** The exit status when dshexec, Node.js or one of its libraries is missing. */
const NOT_FOUND = 127;

/** A reboot removes a user's copy of dsh together with its daemon, which leaves nothing to stop. */
const IS_STOPPED = [
  OPEN_OWN_FUNCTION,
  '[ "$(id -u)" -ne 0 ] || exit 1',
  'open_own temporary; [ $? -eq 1 ] || exit 1',
  'grep -qF " $own/dshd.sock" /proc/net/unix; [ $? -eq 1 ] || exit 1',
].join('; ');

const REMOVE_FILE_CACHE = 'open_own persistent && rm -rf "$own/files" && rmdir "$own"; exit 0';

function serviceProgram(request: ServiceRequest): string {
  const program = readFileSync(`${ownRoot()}/dist/up-service.js`, 'utf8');
  return `globalThis.dshServiceRequest = ${JSON.stringify(request)};\n${program}`;
}

function parseResponse(output: string): ServiceResponse {
  const line = output.split('\n').find((each) => each.startsWith(RESPONSE_PREFIX));
  const response = parseAnswer(line?.slice(RESPONSE_PREFIX.length) ?? '');
  if (!response) throw new Error('dshexec exited without a response');
  const result = validate(responseSchema, response);
  if (!result.ok) throw new Error(`dshexec sent an invalid response: ${result.reason}`);
  return result.value;
}
