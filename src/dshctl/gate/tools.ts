/**
 * Puts the gate into the settings of coding agents. Their hooks could also rewrite each command line. But then the user's
 * rules of what is allowed and denied would no longer match (docs/internals/decisions/0023-gate.md).
 */
import { existsSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { quoteForShell } from '../../core/text/shell-words.ts';
import { readIfThere } from '../up/cluster.ts';
import { replaceFile } from './links.ts';

interface Tool {
  readonly name: string;
  readonly directory: string;
  readonly file: string;
  /** The setting with which its sandbox lets dsh through. */
  readonly sandbox: string;
  /** The file's text with the gate in this folder, or without any; '' if nothing is left. */
  edit(text: string, folder: string | undefined): string;
}

const MARK = '# dshctl gate';

const tools: readonly Tool[] = [
  {
    name: 'Claude Code',
    directory: process.env['CLAUDE_CONFIG_DIR'] || `${homedir()}/.claude`,
    file: 'settings.json',
    sandbox: 'sandbox.network.allowAllUnixSockets',
    edit: editHooks,
  },
  {
    name: 'Codex',
    directory: process.env['CODEX_HOME'] || `${homedir()}/.codex`,
    file: '.env',
    sandbox: 'sandbox_workspace_write.network_access',
    edit: editVariables,
  },
];

/** Throws an Error of one line if settings cannot be read. The result changes them, and returns lines for the user. */
export function planTools(folder: string, isRemoved: boolean): () => readonly string[] {
  const installed = tools.filter(({ directory }) => existsSync(directory));
  if (installed.length === 0 && !isRemoved) {
    return () => [
      `No agent uses it yet: there is no ${tools.map(({ directory }) => directory).join(' or ')}.`,
    ];
  }
  const changes = installed.map(({ name, directory, file, sandbox, edit }) => {
    const path = `${directory}/${file}`;
    const before = readIfThere(path);
    if (isRemoved && !before.includes(MARK)) return [];
    const line = isRemoved
      ? `${name}: taken out of ${path}`
      : `${name}: from its next start, by ${path}; its sandbox needs ${sandbox}`;
    try {
      // These bytes would be lost.
      if (before.includes('\uFFFD')) throw new Error('not UTF-8');
      return [{ path, line, text: edit(before, isRemoved ? undefined : folder) }];
    } catch (error) {
      throw new Error(`${path} has no valid settings; correct it first`, { cause: error });
    }
  });
  return () =>
    changes.flat().map(({ path, line, text }) => {
      writeSettings(path, text);
      return line;
    });
}

/** Many keep their settings in a repository, behind a link. */
function writeSettings(path: string, text: string): void {
  if (!existsSync(path)) writeFileSync(path, text, { mode: 0o600 });
  else if (text === '' && realpathSync(path) === path) rmSync(path);
  else replaceFile(realpathSync(path), text, statSync(path).mode);
}

interface Settings {
  readonly hooks?: {
    readonly SessionStart?: readonly { readonly hooks: readonly { readonly command?: string }[] }[];
  };
}

/** The shell of each command reads the file that this hook adds to. */
function editHooks(text: string, folder: string | undefined): string {
  const settings = JSON.parse(text.trim() || '{}') as Settings;
  const others = (settings.hooks?.SessionStart ?? [])
    .map((group) => ({
      ...group,
      hooks: group.hooks.filter((hook) => !hook.command?.endsWith(MARK)),
    }))
    .filter((group) => group.hooks.length > 0);
  const command = `cat ${quoteForShell(`${folder}/enter`)} >>"$CLAUDE_ENV_FILE" ${MARK}`;
  const groups =
    folder === undefined ? others : [...others, { hooks: [{ type: 'command', command }] }];
  const hooks = unlessEmpty({ ...settings.hooks, SessionStart: unlessEmpty(groups) });
  return `${JSON.stringify({ ...settings, hooks }, null, 2)}\n`;
}

function unlessEmpty(value: object): object | undefined {
  return Object.values(value).some((each) => each !== undefined) ? value : undefined;
}

/** Commands run in a login shell, which may set PATH anew. bash reads BASH_ENV after that, unless the user needs it. */
function editVariables(text: string, folder: string | undefined): string {
  const others = text.replaceAll(new RegExp(`^.* ${MARK}\n`, 'gm'), '');
  if (folder === undefined) return others;
  const quoted = folder.replaceAll(/["$\\]/g, '\\$&');
  const isTaken =
    others.includes('BASH_ENV=') || !(process.env['BASH_ENV'] || folder).startsWith(folder);
  const lines = [
    `PATH="${quoted}/bin:\${PATH}"`,
    ...(isTaken ? [] : [`BASH_ENV="${quoted}/enter"`]),
  ];
  return others.replace(/[^\n]$/, '$&\n') + lines.map((line) => `${line} ${MARK}\n`).join('');
}
