/** Runs the setup program (`../setup/main.ts`) on a host, to start or stop the host's dshd. */
import { readFileSync } from 'node:fs';
import { validate } from '../../core/schema.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { dshexecCommand } from '../../ssh/remote-shell.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { expectSuccess, type Host, NOT_FOUND_STATUS, runOnHost } from '../../ssh/remote-command.ts';
import { installationRoot } from '../../installation/installation.ts';
import { installOnHost } from './install.ts';
import { planInstall, probeHost } from './preflight.ts';
import {
  type InspectRequest,
  type RestartRequest,
  type StopRequest,
  RESPONSE_PREFIX,
  responseSchema,
  type SetupRequest,
  type SetupResponse,
  type StartRequest,
} from '../setup/protocol.ts';
import { startSlurmStep } from './slurm.ts';

/**
 * Starts or reloads dshd on a host, and returns what was done.
 *
 * @throws If the host is unreachable or dshd fails to start.
 */
export async function startDaemonOnHost(
  host: Host,
  shell: RemoteShell,
  request: Omit<StartRequest, 'isSlurmStep'> | RestartRequest,
): Promise<SetupResponse> {
  const isSlurmStep = host.destination.startsWith('slurm:');
  const program = buildSetupProgram(request.op === 'start' ? { ...request, isSlurmStep } : request);
  // Despite its name, `dshexec --probe` reads a JavaScript program from stdin and runs it.
  const command = `exec ${getDshexec(request.prefix)} --probe`;
  const output = isSlurmStep
    ? await startSlurmStep(host, shell, command, program)
    : expectSuccess(await runOnHost(host, shell, command, program));
  return parseResponse(output);
}

/**
 * Runs the setup program with an `inspect` or `stop` request, using whichever version of dsh the
 * host has. If dsh is missing on the host and the host is not a member, the response is empty.
 *
 * @throws With a suggested fix, if the request fails.
 */
export async function sendInspectOrStop(
  host: Host,
  shell: RemoteShell,
  request: InspectRequest | StopRequest,
): Promise<SetupResponse> {
  const run = (dshexec: string) =>
    runOnHost(host, shell, `exec ${dshexec} --probe`, buildSetupProgram(request));
  const result = await run(
    host.isLocal ? getDshexec(installationRoot()) : dshexecCommand(process.env),
  );
  if (result.status !== NOT_FOUND_STATUS) return parseResponse(expectSuccess(result));

  const probed = await probeHost(host, shell, { id: request.clusterId, isSystem: false });
  if (!probed.membership) return {};
  // The programs are gone, as after a reboot if they were in /tmp, but the key is still there.
  const install = planInstall(probed, 'version');
  await installOnHost(host, shell, install);
  return parseResponse(expectSuccess(await run(getDshexec(install.prefix))));
}

function getDshexec(prefix: string): string {
  return quoteForShell(`${prefix}/bin/dshexec`);
}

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
