/** Warns about paths that refer to the node's own files, where the user may expect local ones. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { formatNames } from '../../core/text/name-list.ts';
import { isWithin } from '../../core/text/path.ts';
import { readCommandText } from '../../core/wire/command.ts';
import type { Request } from '../../core/wire/request.ts';
import { searchPath } from '../../os/processes/program-search.ts';
import { type Moves, relocatePath, toAlternatives } from '../../project/copy/relocation.ts';
import { isHostVariable, isSoftwareVariable } from '../../project/copy/variables.ts';
import { findRealPath } from '../../project/files/listing.ts';
import type { Snapshot } from '../snapshot.ts';
import { isBelow, listNodeDirectories } from './locations.ts';
import { OPTION_NAME } from './references.ts';
import type { HandoverSession } from './session.ts';
import { comparePaths } from './shared-paths.ts';

/**
 * The variables that shells, desktops, editors and version managers set for themselves, and not for
 * the job.
 */
const TOOL_NAMES = `PATH PWD OLDPWD MANPATH INFOPATH FPATH HISTFILE ZDOTDIR ZSH PS1 PROMPT_COMMAND
  EDITOR VISUAL PAGER BROWSER GIT_ASKPASS GIT_EDITOR SSH_ASKPASS UV LESSOPEN LESSCLOSE LESSHISTFILE
  XML_CATALOG_FILES PYTHONSTARTUP BUNDLED_DEBUGPY_PATH`.split(/\s+/);
const TOOL_PREFIXES = `_ BASH_FUNC_ DSH_ ZSH_ XDG_ XCURSOR_ GDK_ GIO_ GNOME_ GSETTINGS_ GTK KDE_ QT_
  KITTY_ VSCODE_ DEBUGPY_ CONDA_ MAMBA_ NVM_ PIXI_`.split(/\s+/);

/** The ways in which a shell script spells the home directory, when a path below it follows. */
const HOME_EXPANSION = /(?:(?<![\w/.~-])~|\$HOME"?|\$\{HOME\}"?)(?=\/)/g;
const DELIMITERS = String.raw`\s:,;'"|&<>()=`;

/**
 * Returns a notice about the paths that refer to the node's own files, or undefined if there are
 * none. Script files are not read.
 */
export async function describeUnsharedPaths(
  session: HandoverSession,
  request: Request,
  snapshot: Snapshot,
): Promise<string | undefined> {
  const { project, environments } = snapshot;
  const outside = environments.filter(({ root }) => !isBelow(project, root));
  const roots = [...new Set([project, ...outside].flatMap(({ root, alias }) => [root, alias]))];
  const paths = listHomePaths(
    request,
    roots.map((root) => [root, '.']),
  );

  // A path that does not exist yet is shared if its directory is.
  const sharing = await comparePaths(session, [...roots, ...paths.map(findExistingAncestor)]);
  const occupied = roots.filter((root) => sharing.get(root) === 'separate');
  const unshared = paths.filter((path) => sharing.get(findExistingAncestor(path)) !== 'shared');
  return formatNotice(session.node, unshared, occupied);
}

/** Returns the paths below the home directory that remain after `moves`. */
function listHomePaths(request: Request, moves: Moves): string[] {
  const { argv } = readCommandText(request.command);
  const values = Object.entries(process.env).flatMap(([name, value = '']) =>
    isJobVariable(name) ? [value] : [],
  );
  const find = (text: string): string[] => findHomePaths(relocatePath(text, moves));
  const paths = [
    ...argv.flatMap((each) => find(each.replace(OPTION_NAME, ''))),
    ...values.flatMap(find).filter((path) => !isToolDirectory(path)),
  ];
  const nodeDirectories = listNodeDirectories(request);
  return [...new Set(paths)].filter(
    (path) => !nodeDirectories.some((each) => isWithin(path, each)),
  );
}

function isJobVariable(name: string): boolean {
  const isTool = TOOL_NAMES.includes(name) || TOOL_PREFIXES.some((each) => name.startsWith(each));
  return !isTool && !isHostVariable(`${name}=`) && !isSoftwareVariable(name);
}

function findHomePaths(text: string): string[] {
  const home = resolve(homedir());
  const homes = [home, findRealPath(home) ?? home];
  // Only a text that is one existing path can be known to have spaces in its name.
  if (homes.some((each) => text.startsWith(`${each}/`)) && existsSync(text)) return [resolve(text)];

  const pattern = new RegExp(
    `(?:(?<![\\w.]|:/)|(?<=(?<![\\w/])-[A-Za-z]))${toAlternatives(homes)}/[^${DELIMITERS}]+`,
    'g',
  );
  const matches = text.replaceAll(HOME_EXPANSION, () => home).match(pattern) ?? [];
  return matches.map((path) => resolve(path));
}

/**
 * Returns whether a path is a hidden directory that has a part of PATH, as with PYENV_ROOT. Its
 * programs have placeholders, so it needs no notice.
 */
function isToolDirectory(path: string): boolean {
  return path.includes('/.') && searchPath.some((directory) => isWithin(directory, path));
}

function findExistingAncestor(path: string): string {
  return existsSync(path) ? path : findExistingAncestor(dirname(path));
}

function formatNotice(
  node: string,
  paths: readonly string[],
  occupied: readonly string[],
): string | undefined {
  const parts: string[] = [];
  if (paths.length > 0) {
    parts.push(
      `the job will use ${node}'s own files at ${formatNames(paths)}, which dsh neither sends nor fetches`,
    );
  }
  if (occupied.length > 0) {
    parts.push(
      `${node} has different files at ${formatNames(occupied)}, so an absolute path in a script or program will reach those instead of the snapshot`,
    );
  }
  return parts.length > 0 ? parts.join('; ') : undefined;
}
