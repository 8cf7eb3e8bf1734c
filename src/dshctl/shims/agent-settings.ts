/**
 * Puts the shims on the PATH of coding agents by editing their settings. A coding agent's hook
 * could rewrite each command line instead, but then the user's permission rules in the coding agent
 * would no longer match the commands (docs/internals/decisions/0023-agent-shims.md).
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
  /** The coding agent's configuration directory. */
  readonly directory: string;
  /** The name of the settings file in that directory. */
  readonly settingsFile: string;
  /**
   * The setting that the user must enable so that dsh can reach its sockets from the coding agent's
   * sandbox.
   */
  readonly sandboxSetting: string;
  /**
   * Returns the settings with the shims enabled, or with the shims disabled if `root` is undefined.
   * `root` is the directory that holds the shim directory, `bin`, and the `activate` script, which
   * adds `bin` to PATH.
   *
   * @throws If the settings are malformed.
   */
  edit(text: string, root: string | undefined): string;
}

/**
 * dshctl appends this comment to each line that it adds, so that it can recognize those lines
 * later.
 */
const MARKER = '# dshctl shims';

const codingAgents: readonly CodingAgent[] = [
  {
    name: 'Claude Code',
    directory: process.env['CLAUDE_CONFIG_DIR'] || `${homedir()}/.claude`,
    settingsFile: 'settings.json',
    sandboxSetting: 'sandbox.network.allowAllUnixSockets',
    edit: editClaudeSettings,
  },
  {
    name: 'Codex',
    directory: process.env['CODEX_HOME'] || `${homedir()}/.codex`,
    settingsFile: '.env',
    sandboxSetting: 'sandbox_workspace_write.network_access',
    edit: editCodexEnvFile,
  },
];

/**
 * Prepares the edits to the coding agents' settings that enable the shims in `root`. If `root` is
 * undefined, the edits disable the shims instead.
 *
 * @returns A function that writes the files and returns messages for the user.
 * @throws If any settings file is malformed.
 */
export function planCodingAgentSettings(root: string | undefined): () => readonly string[] {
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

function planEdit(
  { name, directory, settingsFile, sandboxSetting, edit }: CodingAgent,
  root: string | undefined,
) {
  const path = `${directory}/${settingsFile}`;
  const before = existsSync(path) ? readFileSync(path, 'utf8') : '';
  if (root === undefined && !before.includes(MARKER)) return undefined;
  const message =
    root === undefined
      ? `${name}: removed the shims from ${path}`
      : `${name}: enabled in ${path} (effective at its next start); its sandbox needs ${sandboxSetting}`;
  try {
    // Decoding has replaced any invalid bytes with U+FFFD, so writing the text back would lose
    // them.
    if (before.includes('\uFFFD')) throw new Error('it is not UTF-8');
    return { path, before, after: edit(before, root), message };
  } catch (error) {
    throw new Error(`cannot edit ${path}: ${(error as Error).message}; correct it first`, {
      cause: error,
    });
  }
}

/**
 * Writes a settings file, or removes it if `text` is empty. Preserves the file's mode, and writes
 * through a symbolic link, because many users keep their settings in a repository.
 */
function writeSettings(path: string, text: string): void {
  if (!existsSync(path)) writeFileSync(path, text, { mode: 0o600 });
  else if (text === '' && !lstatSync(path).isSymbolicLink()) rmSync(path);
  else replaceFile(realpathSync(path), text, statSync(path).mode);
}

/**
 * Edits Claude Code's settings to add or remove a SessionStart hook. The hook appends the
 * `activate` script to $CLAUDE_ENV_FILE, which Claude Code's shell sources before each command.
 */
function editClaudeSettings(text: string, root: string | undefined): string {
  const command = root && `cat ${quoteForShell(`${root}/activate`)} >>"$CLAUDE_ENV_FILE" ${MARKER}`;
  return setSessionHook(text, MARKER, command);
}

/**
 * Edits Codex's .env file. Codex runs commands in a login shell, whose startup files may reset
 * PATH. bash sources $BASH_ENV after those files, so besides setting PATH, this function points
 * BASH_ENV at the `activate` script, unless the user has set BASH_ENV for another purpose.
 */
function editCodexEnvFile(text: string, root: string | undefined): string {
  const userLines = text.replaceAll(new RegExp(`^.* ${MARKER}\n`, 'gm'), '');
  if (root === undefined) return userLines;
  const quoted = root.replaceAll(/["$\\]/g, '\\$&');
  const isBashEnvInUse =
    userLines.includes('BASH_ENV=') || !(process.env['BASH_ENV'] || root).startsWith(root);
  const lines = [
    `PATH="${quoted}/bin:\${PATH}"`,
    ...(isBashEnvInUse ? [] : [`BASH_ENV="${quoted}/activate"`]),
  ];
  return userLines.replace(/[^\n]$/, '$&\n') + lines.map((line) => `${line} ${MARKER}\n`).join('');
}
