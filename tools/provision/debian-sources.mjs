/** Debian source packages that a test builds, kept in `build/sources`; fetched without root. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { preparePrivateApt } from './private-apt.mjs';
import { projectDirectory, read, run, say } from '../build/process.mjs';

/** Names of source packages, which may differ from the program's name: make is `make-dfsg`. */
export const sourceNames = ['bash', 'gawk', 'lua5.4', 'make-dfsg', 'sed', 'zlib'];

/**
 * Returns the names of the source packages that could not be fetched.
 * They are saved in `directory`/sources. `configuration` is the directory with apt's lists of archives.
 */
export function ensureDebianSources({
  names = sourceNames,
  directory = `${projectDirectory}/build`,
  configuration = '/etc/apt',
} = {}) {
  const target = `${directory}/sources`;
  const missing = findMissing(names, target);
  if (missing.length === 0 || !read(['apt-get', '--version'])) return missing;
  say(`fetching Debian sources: ${missing.join(' ')}`);
  const work = `${directory}/apt`;
  try {
    const options = prepareApt(work, configuration);
    for (const name of missing) fetchSource(name, { options, work, target });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
  return findMissing(names, target);
}

/**
 * Whether a source package has been fetched.
 * @param {string} name
 */
export function hasDebianSource(name) {
  return findMissing([name], `${projectDirectory}/build/sources`).length === 0;
}

/**
 * The distinct versions of a source package in the output of `apt-cache showsrc`.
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
 * @param {string} target
 */
function findMissing(names, target) {
  const files = list(target);
  return names.filter(
    (name) => !files.some((file) => file.startsWith(`${name}_`) && file.endsWith('.dsc')),
  );
}

/**
 * The machine's own lists rarely include sources, and adding them would change the machine.
 * @param {string} work
 * @param {string} configuration
 */
function prepareApt(work, configuration) {
  mkdirSync(`${work}/sources.list.d`, { recursive: true });
  copySourceLists(work, configuration);
  const options = [
    ...preparePrivateApt(work),
    '-oDir::Etc::sourcelist=/dev/null',
    `-oDir::Etc::sourceparts=${work}/sources.list.d`,
  ];
  // This fails if one archive has no sources, but still lists those of the others.
  run(['apt-get', '-q', ...options, 'update']);
  return options;
}

/**
 * A mirror may list a version whose files it no longer has, so this tries each listed version. Each
 * gets its own folder, so that the remains of a failure are never taken for a source package.
 * @param {string} name
 * @param {{ options: string[], work: string, target: string }} apt
 */
function fetchSource(name, { options, work, target }) {
  const versions = listVersions(read(['apt-cache', ...options, 'showsrc', name]) ?? '', name);
  for (const [index, version] of versions.entries()) {
    const folder = `${work}/${name}-${index}`;
    mkdirSync(folder);
    const words = ['source', '--download-only', '--only-source', `${name}=${version}`];
    if (!run(['apt-get', '-q', ...options, ...words], { cwd: folder })) continue;
    mkdirSync(target, { recursive: true });
    // Move the .dsc file last: if it is there, all other files are too.
    const files = readdirSync(folder).toSorted(
      (a, b) => Number(a.endsWith('.dsc')) - Number(b.endsWith('.dsc')),
    );
    for (const file of files) renameSync(`${folder}/${file}`, `${target}/${file}`);
    return;
  }
}

/**
 * Copies the machine's lists, in both of apt's formats, with sources instead of binaries.
 * @param {string} work
 * @param {string} configuration
 */
function copySourceLists(work, configuration) {
  const parts = `${configuration}/sources.list.d`;
  const files = [`${configuration}/sources.list`, ...list(parts).map((name) => `${parts}/${name}`)];
  for (const [index, file] of files.entries()) {
    const text = readIfThere(file);
    const extension = /\.(list|sources)$/.exec(file)?.[0];
    if (text === undefined || extension === undefined) continue;
    const sources =
      extension === '.list'
        ? text.replace(/^deb-src.*$/gm, '').replace(/^deb(?=\s)/gm, 'deb-src')
        : text.replace(/^Types:.*$/gm, 'Types: deb-src');
    writeFileSync(`${work}/sources.list.d/${index}${extension}`, sources);
  }
}

/** @param {string} directory */
function list(directory) {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

/** @param {string} file */
function readIfThere(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
