/**
 * Puts the shims in the PATH of coding agents, by editing their settings. A hook could rewrite each
 * command line instead, but then the user's permission rules would no longer match
 * (docs/internals/decisions/0023-agent-shims.md).
 */
import {
  existsSync,
  readFileSync,
  realpathSync,
  rmSync,
  lstatSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { setSessionHook } from './claude-hooks.ts';
import { replaceFile } from './files.ts';

interface CodingAgent {
  readonly name: string;
  readonly directory: string;
  readonly file: string;
  /** The setting that lets dsh out of the agent's sandbox. */
  readonly sandbox: string;
  /** Returns the file's text with the shims below `root`, or without any. Throws if it is malformed. */
  edit(text: string, root: string | undefined): string;
}

/** Ends each line that dshctl adds. */
const MARKER = '# dshctl shims';

const codingAgents: readonly CodingAgent[] = [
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

/**
 * Prepares the edits that enable the shims below `root`, or disable them if it is undefined. Throws
 * an Error of one line if any settings are malformed. The returned function writes the files, and
 * returns lines for the user.
 */
export function planAgentSettings(root: string | undefined): () => readonly string[] {
  const installed = codingAgents.filter(({ directory }) => existsSync(directory));
  if (installed.length === 0 && root !== undefined) {
    const directories = codingAgents.map(({ directory }) => directory).join(' or ');
    return () => [`No coding agent uses the shims yet: there is no ${directories}`];
  }
  const edits = installed.flatMap((agent) => planEdit(agent, root) ?? []);
  return () =>
    edits.map(({ path, before, after, message }) => {
      if (after !== before) writeSettings(path, after);
      return message;
    });
}

function planEdit({ name, directory, file, sandbox, edit }: CodingAgent, root: string | undefined) {
  const path = `${directory}/${file}`;
  const before = existsSync(path) ? readFileSync(path, 'utf8') : '';
  if (root === undefined && !before.includes(MARKER)) return undefined;
  const message =
    root === undefined
      ? `${name}: removed the shims from ${path}`
      : `${name}: enabled in ${path} from its next start; its sandbox needs ${sandbox}`;
  try {
    // Writing the text back would lose these bytes.
    if (before.includes('\uFFFD')) throw new Error('it is not UTF-8');
    return { path, before, after: edit(before, root), message };
  } catch (error) {
    throw new Error(`cannot edit ${path}: ${(error as Error).message}; correct it first`, {
      cause: error,
    });
  }
}

/** Keeps the file's mode, and writes through a symbolic link, since many keep settings in a repository. */
function writeSettings(path: string, text: string): void {
  if (!existsSync(path)) writeFileSync(path, text, { mode: 0o600 });
  else if (text === '' && !lstatSync(path).isSymbolicLink()) rmSync(path);
  else replaceFile(realpathSync(path), text, statSync(path).mode);
}

/** Before each command, Claude Code's shell sources the file that this hook appends to. */
function editHooks(text: string, root: string | undefined): string {
  const command = root && `cat ${quoteForShell(`${root}/activate`)} >>"$CLAUDE_ENV_FILE" ${MARKER}`;
  return setSessionHook(text, MARKER, command);
}

/**
 * Codex runs commands in a login shell, which may reset PATH. bash sources BASH_ENV after that, so
 * that is set too, unless the user has another use for it.
 */
function editVariables(text: string, root: string | undefined): string {
  const others = text.replaceAll(new RegExp(`^.* ${MARKER}\n`, 'gm'), '');
  if (root === undefined) return others;
  const quoted = root.replaceAll(/["$\\]/g, '\\$&');
  const isTaken =
    others.includes('BASH_ENV=') || !(process.env['BASH_ENV'] || root).startsWith(root);
  const lines = [
    `PATH="${quoted}/bin:\${PATH}"`,
    ...(isTaken ? [] : [`BASH_ENV="${quoted}/activate"`]),
  ];
  return others.replace(/[^\n]$/, '$&\n') + lines.map((line) => `${line} ${MARKER}\n`).join('');
}
