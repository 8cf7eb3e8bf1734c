/** Runs the real client as a process. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { buildClient } from '../../fixtures/build-client.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

export interface ClientEnd {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** What the name of an agent's socket ends with if its user has no other limits: the tests may run under nice. */
export const priorityMark = getPriority() > 0 ? `-e${getPriority()}` : '';

/** What a finished process left, its output as Latin-1, in which no byte is lost. */
export async function ending(child: ChildProcess): Promise<ClientEnd> {
  const [stdout, stderr, [status, signal]] = await Promise.all([
    child.stdout ? text(child.stdout.setEncoding('latin1')) : '',
    child.stderr ? text(child.stderr.setEncoding('latin1')) : '',
    once(child, 'exit') as Promise<[number | null, NodeJS.Signals | null]>,
  ]);
  return { status, signal, stdout, stderr };
}

export interface ClientProgram {
  readonly path: string;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Starts `dsh WORDS…` with pipes. */
  start(words: readonly string[], more?: { cwd?: string; env?: NodeJS.ProcessEnv }): ChildProcess;
  readonly agentPath: string;
  /** Starts bash, with the client as `$DSH`, for cases that need a shell to set up. */
  shell(script: string, options?: SpawnOptions): ChildProcess;
}

/**
 * Call this once per file, outside its tests.
 *
 * @param program another build of the client.
 */
export async function prepareClient(program?: string): Promise<ClientProgram> {
  const directory = createTemporaryFolder();
  const path = await buildClient(directory, program);
  const environment = isolatedEnvironment(directory);
  return {
    path,
    directory,
    environment,
    start: (words, { cwd = directory, env = {} } = {}) =>
      spawn(path, words, { cwd, env: { ...environment, ...env } }),
    agentPath: environment['DSH_AGENT']!,
    shell: (script, { env, ...options } = {}) =>
      spawn('/bin/bash', ['-c', script], {
        cwd: directory,
        env: { ...environment, DSH: path, ...env },
        ...options,
      }),
  };
}

/** An environment that hides any dsh installed on this machine. */
function isolatedEnvironment(directory: string): NodeJS.ProcessEnv {
  const runtime = join(directory, 'runtime');
  mkdirSync(runtime, { recursive: true, mode: 0o700 });
  return {
    PATH: process.env['PATH'],
    HOME: directory,
    XDG_RUNTIME_DIR: runtime,
    DSH_SOCKET: join(directory, 'dshd.sock'),
    DSH_AGENT: join(directory, 'agent.sock'),
    // An agent that nobody uses ends after seconds, and a busy test may look for it later.
    DSH_AGENT_IDLE: '600',
  };
}
