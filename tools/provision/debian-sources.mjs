/**
 * Downloads the Debian source packages that tests build, and caches them in `build/sources`. Does
 * not require root.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { preparePrivateApt } from './private-apt.mjs';
import { projectDirectory, readOutput, run, log } from '../build/process.mjs';

/**
 * The source packages to download. A package's name may differ from its program's name: the source
 * of `make` is in `make-dfsg`.
 */
export const sourceNames = [
  'bash',
  'bzip2',
  'gawk',
  'lua5.4',
  'make-dfsg',
  'pkgconf',
  'sed',
  'zlib',
];

/**
 * Downloads missing source packages into `directory`/sources, and returns the names of those that
 * could not be fetched. `aptConfigDirectory` contains apt's source lists.
 */
export function ensureDebianSources({
  names = sourceNames,
  directory = `${projectDirectory}/build`,
  aptConfigDirectory = '/etc/apt',
} = {}) {
  const cacheDirectory = `${directory}/sources`;
  const missing = listMissingSources(names, cacheDirectory);
  if (missing.length === 0 || !readOutput(['apt-get', '--version'])) return missing;
  log(`fetching Debian sources: ${missing.join(' ')}`);
  const workDirectory = `${directory}/apt`;
  try {
    const options = prepareAptForSources(workDirectory, aptConfigDirectory);
    for (const name of missing) fetchSource(name, { options, workDirectory, cacheDirectory });
  } finally {
    rmSync(workDirectory, { recursive: true, force: true });
  }
  return listMissingSources(names, cacheDirectory);
}

/**
 * Returns whether a source package has been fetched.
 * @param {string} name
 */
export function hasDebianSource(name) {
  return listMissingSources([name], `${projectDirectory}/build/sources`).length === 0;
}

/**
 * Returns the distinct versions of a source package in the output of `apt-cache showsrc`.
 * @param {string} text
 * @param {string} name
 */
export function listVersions(text, name) {
  const paragraphs = text.split(/\n{2,}/).filter((each) => readField(each, 'Package') === name);
  return [...new Set(paragraphs.map((each) => readField(each, 'Version')))];
}

/**
 * @param {string} paragraph
 * @param {string} field
 */
function readField(paragraph, field) {
  return new RegExp(`^${field}: *(.*)$`, 'm').exec(paragraph)?.[1];
}

/**
 * @param {readonly string[]} names
 * @param {string} cacheDirectory
 */
function listMissingSources(names, cacheDirectory) {
  const files = listDirectory(cacheDirectory);
  return names.filter(
    (name) => !files.some((file) => file.startsWith(`${name}_`) && file.endsWith('.dsc')),
  );
}

/**
 * Sets up a private apt configuration with deb-src entries in `workDirectory`, and returns the apt
 * options that select it. This system's own source lists rarely have such entries, and must not be
 * modified.
 *
 * @param {string} workDirectory
 * @param {string} aptConfigDirectory
 */
function prepareAptForSources(workDirectory, aptConfigDirectory) {
  mkdirSync(`${workDirectory}/sources.list.d`, { recursive: true });
  copySourceLists(workDirectory, aptConfigDirectory);
  const options = [
    ...preparePrivateApt(workDirectory),
    '-oDir::Etc::sourcelist=/dev/null',
    `-oDir::Etc::sourceparts=${workDirectory}/sources.list.d`,
  ];
  // The update fails if any repository has no source packages, but it still indexes the other
  // repositories.
  run(['apt-get', '-q', ...options, 'update']);
  return options;
}

/**
 * Downloads one source package. A mirror may list a version whose files it no longer has, so each
 * listed version is tried. Each attempt uses its own directory, so that a partial download is never
 * mistaken for a package.
 *
 * @param {string} name
 * @param {{ options: string[], workDirectory: string, cacheDirectory: string }} apt
 */
function fetchSource(name, { options, workDirectory, cacheDirectory }) {
  const versions = listVersions(readOutput(['apt-cache', ...options, 'showsrc', name]) ?? '', name);
  for (const [index, version] of versions.entries()) {
    const directory = `${workDirectory}/${name}-${index}`;
    mkdirSync(directory);
    const args = ['source', '--download-only', '--only-source', `${name}=${version}`];
    if (!run(['apt-get', '-q', ...options, ...args], { cwd: directory })) continue;
    mkdirSync(cacheDirectory, { recursive: true });
    // Move the .dsc file last, so that its presence implies that the package is complete.
    const files = readdirSync(directory).toSorted(
      (a, b) => Number(a.endsWith('.dsc')) - Number(b.endsWith('.dsc')),
    );
    for (const file of files) renameSync(`${directory}/${file}`, `${cacheDirectory}/${file}`);
    return;
  }
}

/**
 * Copies this system's source lists, in both of apt's formats, replacing `deb` entries with
 * `deb-src`.
 * @param {string} workDirectory
 * @param {string} aptConfigDirectory
 */
function copySourceLists(workDirectory, aptConfigDirectory) {
  const parts = `${aptConfigDirectory}/sources.list.d`;
  const files = [
    `${aptConfigDirectory}/sources.list`,
    ...listDirectory(parts).map((name) => `${parts}/${name}`),
  ];
  for (const [index, file] of files.entries()) {
    const text = readIfExists(file);
    const extension = /\.(list|sources)$/.exec(file)?.[0];
    if (text === undefined || extension === undefined) continue;
    const sources =
      extension === '.list'
        ? text.replace(/^deb-src.*$/gm, '').replace(/^deb(?=\s)/gm, 'deb-src')
        : text.replace(/^Types:.*$/gm, 'Types: deb-src');
    writeFileSync(`${workDirectory}/sources.list.d/${index}${extension}`, sources);
  }
}

/** @param {string} directory */
function listDirectory(directory) {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** @param {string} file */
function readIfExists(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
