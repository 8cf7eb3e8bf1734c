/**
 * Lists the trees that one command needs although they may lie under the home directory's
 * dot-names: its working tree, its toolchains and its caches. A _grant_ is a rule that lifts a
 * restriction while the command runs.
 */
import { basename, dirname, normalize, resolve } from 'node:path';
import { findSnapshotStore } from '../core/text/snapshot-path.ts';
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

/** The variables that name a toolchain, a cache or a search path, besides `CACHE_VARIABLE`. */
const treeVariables = new Set([
  'CARGO_HOME',
  'CARGO_TARGET_DIR',
  'CCACHE_DIR',
  'CONDA_ENVS_PATH',
  'CONDA_PKGS_DIRS',
  'CONDA_PREFIX',
  'CUDA_HOME',
  'GOPATH',
  'GOROOT',
  'HF_HOME',
  'JAVA_HOME',
  'JUPYTER_PATH',
  'LD_LIBRARY_PATH',
  'MAMBA_ROOT_PREFIX',
  'MAVEN_HOME',
  'NODE_PATH',
  'PYTHONPATH',
  'PYTHONUSERBASE',
  'RUSTUP_HOME',
  'TMPDIR',
  'VIRTUAL_ENV',
  'npm_config_cache',
]);
const CACHE_VARIABLE = /^\w*CACHE(?:_?DIR|_HOME)?$/;
/** The other variables that rules depend on, besides `relocations`. */
const otherVariables = new Set([
  'PATH',
  'ZDOTDIR',
  'KRB5CCNAME',
  'XDG_RUNTIME_DIR',
  'DSH_SNAPSHOT',
]);

/** Extracts the context from the payload of START. */
export function readCommandContext(command: Uint8Array, directory: string): CommandContext {
  const fields = decodeCommandFields(command);
  const { arguments: argv, environment, umask } = fields.ok ? fields.value : noFields;
  const words = argv.slice(0, LAUNCHER_WORDS_MAX).map((each) => Buffer.from(each).toString());
  return {
    directory,
    argv,
    variables: pickVariables(environment),
    programDirectory: words[0]?.includes('/') ? dirname(resolve(directory, words[0])) : undefined,
    isJupyter: JUPYTER.test(findProgramName(words)),
    hasPrivateUmask: (umask & 0o044) === 0o044,
  };
}

const noFields = { arguments: [], environment: [], umask: 0 };
const utf8Decoder = new TextDecoder();

/** Returns the environment variables that rules depend on. */
function pickVariables(environment: readonly Uint8Array[]): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const bytes of environment) {
    const entry = utf8Decoder.decode(bytes);
    const name = entry.slice(0, entry.indexOf('='));
    if (isTreeVariable(name) || otherVariables.has(name) || Object.hasOwn(relocations, name)) {
      variables[name] = entry.slice(name.length + 1);
    }
  }
  return variables;
}

function isTreeVariable(name: string): boolean {
  return treeVariables.has(name) || CACHE_VARIABLE.test(name);
}

const LAUNCHER_WORDS_MAX = 16;
/** The programs and modules that start a Jupyter server. */
const JUPYTER = /^jupyter(?:lab|[-_](?:lab|notebook|nbclassic|server))?$/;
/** The options without a value that may precede Python's `-m`. */
const PYTHON_FLAGS = /^-[BEIOPSsu]+$/;
const LAUNCHER_OPTION_WITH_VALUE =
  /^(?:-[pw]|--(?:with(?:-editable|-requirements)?|python|project|directory|extra|group|package|env-file))$/;

/** Returns the program or Python module that a command runs, also through `uv run` and the like. */
function findProgramName([program = '', ...args]: readonly string[]): string {
  const name = basename(program);
  if (/^python[\d.]*$/.test(name)) {
    const [option, module = ''] = args.filter((each) => !PYTHON_FLAGS.test(each));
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
    .filter(isTreeVariable)
    .flatMap((name) => splitPaths(variables[name]));
  const programs = splitPaths(`${variables['PATH']}:${programDirectory}`);
  // A handed-over job also needs its environments, which are in the same store.
  const store = findSnapshotStore(variables['DSH_SNAPSHOT'] ?? '');
  const jupyterFiles = context.isJupyter
    ? ['jupyter', 'notebook'].map((name) => `.local/share/jupyter/runtime/${name}_cookie_secret`)
    : [];
  return [
    ...toRules('usable', [context.directory, workingTree, ...trees]),
    ...toRules('usable', store ? [store] : []),
    ...toRules('usable', programs.flatMap(listToolchainParts)),
    ...toRules('usable', jupyterFiles, home),
  ].filter(({ path }) => !path.includes('*'));
}

/** Returns the absolute paths in a colon-separated list, without trailing slashes. */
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
  if (!['bin', 'sbin', 'shims', 'condabin'].includes(basename(directory))) return [];
  const parts =
    'bin lib lib64 libexec include share conf etc pkg src versions conda-meta pyvenv.cfg';
  return [directory, ...parts.split(' ').map((part) => `${dirname(directory)}/${part}`)];
}
