/** Finds and terminates the agents that a test has started. */
import { findByArguments, readArguments } from '../../../tools/lab/process-table.ts';

/** Lists the running agents of all tests, with the paths of their sockets. */
export function listAgents(): { readonly pid: number; readonly path: string }[] {
  return findByArguments((argv) => argv.includes('--agent')).map(({ pid }) => {
    const argv = readArguments(pid);
    return { pid, path: argv[argv.indexOf('--agent') + 1] ?? '' };
  });
}

/** Returns the pids of the agents that serve `socketPath`. */
export function findAgents(socketPath: string): number[] {
  // If an unprivileged user runs the tests under nice, the agent's socket path has a suffix.
  return listAgents()
    .filter(({ path }) => [path, path.replace(/-\w+$/, '')].includes(socketPath))
    .map(({ pid }) => pid);
}

/**
 * Sends SIGTERM to the agents that serve `socketPath`, and returns how many there were, normally 1.
 */
export function killAgents(socketPath: string): number {
  const agents = findAgents(socketPath);
  for (const pid of agents) {
    try {
      process.kill(pid, 'SIGTERM');
    } catch {
      // The agent has exited since it was found.
    }
  }
  return agents.length;
}
