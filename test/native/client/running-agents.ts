/** Finds and terminates the agents that a test has started. */
import { readdirSync, readFileSync } from 'node:fs';

/** Returns the pids of the agents that serve `socketPath`. */
export function findAgents(socketPath: string): number[] {
  return readdirSync('/proc')
    .filter((entry) => /^[0-9]+$/.test(entry))
    .filter((pid) => {
      try {
        const argv = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
        const path = argv[argv.indexOf('--agent') + 1]!;
        // If an unprivileged user runs the tests under nice, the agent's socket path has a suffix.
        return [path, path.replace(/-\w+$/, '')].includes(socketPath);
      } catch {
        return false;
      }
    })
    .map(Number);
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
