/** Lets apt download packages without root, and without changing the machine. */
import { mkdirSync, writeFileSync } from 'node:fs';

/**
 * Returns options that give apt-get and apt-cache their own lists, cache and logs in `directory`.
 * They still use the machine's archives, keys and proxy.
 * @param {string} directory
 */
export function preparePrivateApt(directory) {
  for (const part of ['lists/partial', 'cache/archives/partial']) {
    mkdirSync(`${directory}/${part}`, { recursive: true });
  }
  // The machine's hooks write to /var. Only a configuration file can remove them.
  const hooks = ['APT::Update', 'APT::Install', 'AptCli::Hooks', 'DPkg'];
  writeFileSync(`${directory}/apt.conf`, hooks.map((name) => `#clear ${name};\n`).join(''));
  const settings = {
    'Dir::State::lists': `${directory}/lists`,
    'Dir::State::extended_states': `${directory}/extended_states`,
    'Dir::Cache': `${directory}/cache`,
    'Dir::Cache::archives': `${directory}/cache/archives`,
    'Dir::Log': directory,
    'Debug::NoLocking': 'true',
    // As root, apt would fetch as the user _apt, who cannot write here.
    'APT::Sandbox::User': '',
    'Acquire::Languages': 'none',
  };
  const options = Object.entries(settings).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
  return ['-c', `${directory}/apt.conf`, ...options];
}
