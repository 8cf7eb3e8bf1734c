/**
 * Configures apt to download packages without root and without modifying this system's apt state.
 */
import { mkdirSync, writeFileSync } from 'node:fs';

/**
 * Returns options that give apt-get and apt-cache their own lists, cache and logs in `directory`.
 * Both programs still use this system's repositories, keys and proxy.
 * @param {string} directory
 */
export function preparePrivateApt(directory) {
  for (const part of ['lists/partial', 'cache/archives/partial']) {
    mkdirSync(`${directory}/${part}`, { recursive: true });
  }
  // This system's apt hooks write to /var, so disable them. apt can clear hooks only in a
  // configuration file, not on the command line.
  const hooks = ['APT::Update', 'APT::Install', 'AptCli::Hooks', 'DPkg'];
  writeFileSync(`${directory}/apt.conf`, hooks.map((name) => `#clear ${name};\n`).join(''));
  const settings = {
    'Dir::State::lists': `${directory}/lists`,
    'Dir::State::extended_states': `${directory}/extended_states`,
    'Dir::Cache': `${directory}/cache`,
    'Dir::Cache::archives': `${directory}/cache/archives`,
    'Dir::Log': directory,
    'Debug::NoLocking': 'true',
    // As root, apt would fetch as the user _apt, who cannot write to this directory.
    'APT::Sandbox::User': '',
    'Acquire::Languages': 'none',
  };
  const options = Object.entries(settings).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
  return ['-c', `${directory}/apt.conf`, ...options];
}
