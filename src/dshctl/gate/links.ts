/** The folder of the gate: links with the names of build tools, and what they need. */
import { randomUUID } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { quoteForShell } from '../../core/text/shell-words.ts';
import { openOwnDirectory } from '../../node/own-directory.ts';
import { listNames, readLink, readText } from '../../node/read-files.ts';
import { readIfThere } from '../up/cluster.ts';
import { ownPrefix, ownRoot } from '../up/installation.ts';

const SHIM_TARGET = '../pass';
/** `pass` is last, because it identifies the others as files of dsh. */
const generated = ['dsh', 'enter', 'options', 'pass'] as const;

/**
 * Returns the names of the links. Programs that are not installed get none, or they would seem to be.
 * Throws an Error of one line, before any change, if a file of the user is in the way.
 */
export function writeLinks(folder: string, options: string): readonly string[] {
  openOwnDirectory(folder, { create: true });
  const commands = readIfThere(`${folder}/commands`) || readOwn('commands');
  const others = (process.env['PATH'] ?? '').split(':').filter((each) => each !== `${folder}/bin`);
  const names = [...new Set(commands.match(/^\w[\w.+-]*/gm))].filter((name) =>
    others.some((directory) => existsSync(`${directory}/${name}`)),
  );
  const ours = listOwnFiles(folder);
  const foreign = [...generated, ...names.map((name) => `bin/${name}`)].find(
    (name) => !ours.includes(name) && lstatSync(`${folder}/${name}`, { throwIfNoEntry: false }),
  );
  if (foreign) throw new Error(`${folder}/${foreign} was not created by dshctl gate; move it away`);
  // A copy, so that builds go on if dsh is uninstalled.
  replaceFile(`${folder}/pass`, readOwn('pass'), 0o755);
  if (!readText(`${folder}/commands`)) replaceFile(`${folder}/commands`, commands, 0o644);
  replaceFile(`${folder}/options`, `${options}\n`, 0o644);
  replaceFile(`${folder}/enter`, describeEntrance(folder), 0o644);
  for (const name of ['dsh', ...listShims(folder)]) rmSync(`${folder}/${name}`, { force: true });
  // Not PREFIX/bin/dsh, which may become Debian's unrelated dsh.
  const root = ownPrefix() === '' ? ownRoot() : `${ownPrefix()}/lib/dsh`;
  symlinkSync(`${root}/bin/launch`, `${folder}/dsh`);
  mkdirSync(`${folder}/bin`, { recursive: true });
  for (const name of names) symlinkSync(SHIM_TARGET, `${folder}/bin/${name}`);
  return names;
}

/** Keeps the user's own files, and a list of commands that the user has changed. Returns a line for the user. */
export function removeLinks(folder: string): string {
  const isUnchanged = readIfThere(`${folder}/commands`) === readOwn('commands');
  for (const name of [...(isUnchanged ? ['commands'] : []), ...listOwnFiles(folder)]) {
    rmSync(`${folder}/${name}`, { force: true });
  }
  for (const directory of [`${folder}/bin`, folder]) {
    const isDirectory = lstatSync(directory, { throwIfNoEntry: false })?.isDirectory();
    if (isDirectory && listNames(directory).length === 0) rmdirSync(directory);
  }
  const left = listNames(folder).map((name) => `${folder}/${name}`);
  return `The gate is removed${left.length === 0 ? '' : `, except for your ${left.join(', ')}`}.`;
}

/** Returns what `writeLinks` has created, relative to the folder. */
function listOwnFiles(folder: string): readonly string[] {
  const isInstalled = readText(`${folder}/pass`)?.includes('`dshctl gate` copies this script');
  return [...listShims(folder), ...(isInstalled ? generated : [])];
}

function listShims(folder: string): readonly string[] {
  return listNames(`${folder}/bin`)
    .map((name) => `bin/${name}`)
    .filter((name) => readLink(`${folder}/${name}`) === SHIM_TARGET);
}

/** A full disk leaves the old text, and no reader sees a part of the new one. */
export function replaceFile(path: string, text: string, mode: number): void {
  const temporary = `${path}.${randomUUID()}`;
  try {
    writeFileSync(temporary, text, { mode });
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw new Error(`cannot write ${path}: ${(error as Error).message}`, { cause: error });
  }
}

function describeEntrance(folder: string): string {
  const links = quoteForShell(`${folder}/bin`);
  return `case $PATH in ${links}:*) ;; *) export PATH=${links}:"$PATH" ;; esac\n`;
}

function readOwn(name: string): string {
  return readIfThere(`${ownRoot()}/packaging/gate/${name}`);
}
