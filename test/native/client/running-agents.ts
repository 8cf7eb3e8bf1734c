/** The agents that a test has started. */
import { readdirSync, readFileSync } from 'node:fs';

/** The processes that are agents for `socketPath`. */
export function findAgents(socketPath: string): number[] {
  return readdirSync('/proc')
    .filter((entry) => /^[0-9]+$/.test(entry))
    .filter((pid) => {
      try {
        const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
        const path = words[words.indexOf('--agent') + 1]!;
        // Under nice, an ordinary user's agent adds that to the name.
        return [path, path.replace(/-\w+$/, '')].includes(socketPath);
      } catch {
        return false;
      }
    })
    .map(Number);
}

/** Ends the agents of a test and returns how many there were: there should be one. */
export function endAgents(socketPath: string): number {
  const agents = findAgents(socketPath);
  for (const pid of agents) {
    try {
      process.kill(pid, 'SIGTERM');
    } catch {
      // It has exited since the search.
    }
  }
  return agents.length;
}
