/** Runs the real client as a child process, in an isolated environment. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { buildClient } from '../../fixtures/build-client.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

/** The exit status and output of a finished process. */
export interface ClientResult {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The suffix that the client appends to the agent's socket path if the tests run under nice,
 * assuming that they inherit no other limits.
 */
export const niceSuffix = getPriority() > 0 ? `-e${getPriority()}` : '';

/**
 * Waits for a process to exit and collects its output, decoded as Latin-1 so that no byte is lost.
 */
export async function waitForExit(child: ChildProcess): Promise<ClientResult> {
  const [stdout, stderr, [status, signal]] = await Promise.all([
    child.stdout ? text(child.stdout.setEncoding('latin1')) : '',
    child.stderr ? text(child.stderr.setEncoding('latin1')) : '',
    once(child, 'exit') as Promise<[number | null, NodeJS.Signals | null]>,
  ]);
  return { status, signal, stdout, stderr };
}

/** A client that is installed in a temporary directory. */
export interface ClientProgram {
  readonly path: string;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Starts the client with these arguments and with pipes as its standard streams. */
  start(args: readonly string[], options?: { cwd?: string; env?: NodeJS.ProcessEnv }): ChildProcess;
  readonly agentPath: string;
  /** Runs a bash script with the client's path in `$DSH`, for cases that need shell setup. */
  shell(script: string, options?: SpawnOptions): ChildProcess;
}

/**
 * Installs the client, or the build at `program`, in a temporary directory. Call it once per file,
 * outside the tests.
 */
export async function prepareClient(program?: string): Promise<ClientProgram> {
  const directory = createTemporaryDirectory();
  const path = await buildClient(directory, program);
  const environment = isolatedEnvironment(directory);
  return {
    path,
    directory,
    environment,
    start: (args, { cwd = directory, env = {} } = {}) =>
      spawn(path, args, { cwd, env: { ...environment, ...env } }),
    agentPath: environment['DSH_AGENT']!,
    shell: (script, { env, ...options } = {}) =>
      spawn('/bin/bash', ['-c', script], {
        cwd: directory,
        env: { ...environment, DSH: path, ...env },
        ...options,
      }),
  };
}

/** Returns an environment that hides any dsh installed on this host. */
function isolatedEnvironment(directory: string): NodeJS.ProcessEnv {
  const runtime = join(directory, 'runtime');
  mkdirSync(runtime, { recursive: true, mode: 0o700 });
  return {
    PATH: process.env['PATH'],
    HOME: directory,
    XDG_RUNTIME_DIR: runtime,
    DSH_SOCKET: join(directory, 'dshd.sock'),
    DSH_AGENT: join(directory, 'agent.sock'),
    // By default an idle agent exits within seconds, but a slow test may need to find it later.
    DSH_AGENT_IDLE: '600',
  };
}
