/** Ends a lab with the process that started it, even if that process is killed with SIGKILL. */
import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { LAB_VARIABLE } from './configuration.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * Starts a shell that destroys the lab in `directory` when a pipe from this process closes. It has
 * its own session, so Ctrl-C does not reach it. It belongs to the lab, so `destroyLab` kills it.
 */
export function startWatchdog(directory: string): void {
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
    env: { ...process.env, [LAB_VARIABLE]: directory },
  });
  shell.unref();
  (shell.stdin as Socket).unref();
}
