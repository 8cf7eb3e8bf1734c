/**
 * Lists the trees that one command needs although they may lie under the home directory's
 * dot-names: its working tree, its toolchains and its caches. A _grant_ is a rule that lifts a
 * restriction while the command runs.
 */
import { basename, dirname, normalize, resolve } from 'node:path';
import { decodeCommandFields } from '../core/wire/command.ts';
import { relocations, type Rule, toRules } from './export-rules.ts';

/** The properties of a command that its rules depend on. */
export interface CommandContext {
  /** The working directory, with symbolic links resolved. */
  readonly directory: string;
  /** The program and its arguments. */
  readonly argv: readonly Uint8Array[];
  /** The environment variables that name trees or protected files. */
  readonly variables: Readonly<Record<string, string>>;
  /** The directory of the command's program, if the command names it by a path. */
  readonly programDirectory: string | undefined;
  readonly isJupyter: boolean;
  /** Whether the umask makes every new file owner-only, so that the mode says nothing. */
  readonly hasPrivateUmask: boolean;
}

const treeVariable =
  /^(?:VIRTUAL_ENV|CONDA_(?:PREFIX|ENVS_PATH|PKGS_DIRS)|MAMBA_ROOT_PREFIX|(?:CARGO|RUSTUP|JAVA|MAVEN|HF|CUDA)_HOME|CARGO_TARGET_DIR|GO(?:ROOT|PATH)|CCACHE_DIR|TMPDIR|(?:PYTHON|LD_LIBRARY_|NODE_|JUPYTER_)PATH|PYTHONUSERBASE|\w*CACHE(?:_?DIR|_HOME)?|npm_config_cache)$/;
const otherVariable = /^(?:PATH|ZDOTDIR|KRB5CCNAME|XDG_RUNTIME_DIR)$/;

/** Extracts the context from the payload of START. */
export function readCommandContext(command: Uint8Array, directory: string): CommandContext {
  const fields = decodeCommandFields(command);
  const { arguments: argv, environment, umask } = fields.ok ? fields.value : noFields;
  const variables: Record<string, string> = {};
  for (const bytes of environment) {
    const entry = utf8Decoder.decode(bytes);
    const name = entry.slice(0, entry.indexOf('='));
    if (treeVariable.test(name) || otherVariable.test(name) || Object.hasOwn(relocations, name)) {
      variables[name] = entry.slice(name.length + 1);
    }
  }
  const words = argv.slice(0, LAUNCHER_WORDS_MAX).map((each) => Buffer.from(each).toString());
  return {
    directory,
    argv,
    variables,
    programDirectory: words[0]?.includes('/') ? dirname(resolve(directory, words[0])) : undefined,
    isJupyter: JUPYTER.test(findProgramName(words)),
    hasPrivateUmask: (umask & 0o044) === 0o044,
  };
}

const noFields = { arguments: [], environment: [], umask: 0 };
const utf8Decoder = new TextDecoder();

const LAUNCHER_WORDS_MAX = 16;
/** The programs and modules that start a Jupyter server. */
const JUPYTER = /^jupyter(?:lab|[-_](?:lab|notebook|nbclassic|server))?$/;
const LAUNCHER_OPTION_WITH_VALUE =
  /^(?:-[pw]|--(?:with(?:-editable|-requirements)?|python|project|directory|extra|group|package|env-file))$/;

/** Returns the program or Python module that a command runs, also through `uv run` and the like. */
function findProgramName([program = '', ...args]: readonly string[]): string {
  const name = basename(program);
  if (/^python[\d.]*$/.test(name)) {
    const [option, module = ''] = args.filter((each) => !/^-[BEIOPSsu]+$/.test(each));
    return option === '-m' ? module : name;
  }
  if (!['uv', 'pixi', 'poetry'].includes(name) || args[0] !== 'run') return name;
  let start = 1;
  while (args[start]?.startsWith('-')) {
    start += LAUNCHER_OPTION_WITH_VALUE.test(args[start]!) ? 2 : 1;
  }
  return findProgramName(args.slice(start));
}

/**
 * Returns a command's grants.
 *
 * @param workingTree The root of the repository that contains the working directory.
 */
export function listGrants(context: CommandContext, home: string, workingTree: string): Rule[] {
  const { variables, programDirectory = '' } = context;
  const trees = Object.keys(variables)
    .filter((name) => treeVariable.test(name))
    .flatMap((name) => splitPaths(variables[name]));
  const programs = splitPaths(`${variables['PATH']}:${programDirectory}`);
  const jupyterFiles = context.isJupyter
    ? ['jupyter', 'notebook'].map((name) => `.local/share/jupyter/runtime/${name}_cookie_secret`)
    : [];
  return [
    ...toRules('usable', [context.directory, workingTree, ...trees]),
    ...toRules('usable', programs.flatMap(listToolchainParts)),
    ...toRules('usable', jupyterFiles, home),
  ].filter(({ path }) => !path.includes('*'));
}

function splitPaths(list = ''): string[] {
  return list
    .split(':')
    .filter((path) => path.startsWith('/'))
    .map((path) => normalize(path).replace(/(?<=.)\/$/, ''));
}

/**
 * Returns the parts of the installation that a directory of programs belongs to. The parent as a
 * whole is left out, because many tools keep a token next to `bin`.
 */
function listToolchainParts(directory: string): string[] {
  if (!/^(?:s?bin|shims|condabin)$/.test(basename(directory))) return [];
  const parts =
    'bin lib lib64 libexec include share conf etc pkg src versions conda-meta pyvenv.cfg';
  return [directory, ...parts.split(' ').map((part) => `${dirname(directory)}/${part}`)];
}
