/** Ends a lab with the process that started it, even if that process is killed with SIGKILL. */
import { spawn } from 'node:child_process';
import { Socket } from 'node:net';
import { type ProcessIdentity, readProcess } from './process-table.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * Starts a shell that destroys the lab in `directory` when a pipe from this process closes. It has
 * its own session, so Ctrl-C does not reach it.
 */
export function startWatchdog(directory: string): ProcessIdentity | undefined {
  const destroy = [
    process.execPath,
    `${projectDirectory}/build/tools/lab.js`,
    'destroy',
    directory,
  ];
  const shell = spawn('/bin/sh', ['-c', 'read line; exec "$@"', 'lab-watchdog', ...destroy], {
    cwd: '/',
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  shell.unref();
  if (shell.stdin instanceof Socket) shell.stdin.unref();
  return readProcess(shell.pid!);
}
