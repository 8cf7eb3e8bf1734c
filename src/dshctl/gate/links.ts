/** The folder of the gate: links with the names of build tools, and what they need. */
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { quoteForShell } from '../../core/text/shell-words.ts';
import { openOwnDirectory } from '../../node/own-directory.ts';
import { readIfThere } from '../up/cluster.ts';
import { ownPrefix, ownRoot } from '../up/installation.ts';

/** Returns the names of the links. Programs that are not installed get none, or they would seem to be. */
export function writeLinks(folder: string, options: string): readonly string[] {
  openOwnDirectory(folder, { create: true });
  const commands = readIfThere(`${folder}/commands`) || readOwn('commands');
  const others = (process.env['PATH'] ?? '').split(':').filter((each) => each !== `${folder}/bin`);
  const names = [...new Set(commands.match(/^\w[\w.+-]*/gm))].filter((name) =>
    others.some((directory) => existsSync(`${directory}/${name}`)),
  );
  for (const name of ['bin', 'dsh']) rmSync(`${folder}/${name}`, { recursive: true, force: true });
  mkdirSync(`${folder}/bin`, { recursive: true });
  replaceFile(`${folder}/commands`, commands, 0o644);
  replaceFile(`${folder}/options`, `${options}\n`, 0o644);
  replaceFile(`${folder}/enter`, describeEntrance(folder), 0o644);
  // A copy, so that builds go on if dsh is uninstalled.
  replaceFile(`${folder}/pass`, readOwn('pass'), 0o755);
  const prefix = ownPrefix();
  symlinkSync(
    prefix === '' ? `${ownRoot()}/dist/${machine()}/dsh` : `${prefix}/bin/dsh`,
    `${folder}/dsh`,
  );
  for (const name of names) symlinkSync('../pass', `${folder}/bin/${name}`);
  return names;
}

/** Keeps a list of commands that the user has changed. Returns a line for the user. */
export function removeLinks(folder: string): string {
  const isUnchanged = ['', readOwn('commands')].includes(readIfThere(`${folder}/commands`));
  for (const name of isUnchanged ? [''] : ['bin', 'dsh', 'enter', 'options', 'pass']) {
    rmSync(`${folder}/${name}`, { recursive: true, force: true });
  }
  return `The gate is removed${isUnchanged ? '' : `, except for your ${folder}/commands`}.`;
}

/** A full disk leaves the old text, and no reader sees a part of the new one. */
export function replaceFile(path: string, text: string, mode: number): void {
  const temporary = `${path}.${process.pid}`;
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
