/** Tells which of the caller's environment variables stay behind when a command runs in a copy. */
import { isSessionVariable } from '../../core/session-variables.ts';

/**
 * The variables that describe the caller's software. As in `core/session-variables.ts`, the names
 * are exact. dsh(1) lists them too.
 */
const softwareVariables: readonly string[] = [
  // Python
  'VIRTUAL_ENV',
  'VIRTUAL_ENV_PROMPT',
  'PYTHONHOME',
  'PYTHONUSERBASE',
  'PYENV_ROOT',
  'CONDA_PREFIX',
  'CONDA_DEFAULT_ENV',
  'CONDA_SHLVL',
  'CONDA_EXE',
  'CONDA_PYTHON_EXE',
  'MAMBA_EXE',
  'MAMBA_ROOT_PREFIX',
  // Other toolchains
  'CUDA_HOME',
  'CUDA_PATH',
  'ROCM_PATH',
  'JAVA_HOME',
  'GOROOT',
  'GOPATH',
  'CARGO_HOME',
  'RUSTUP_HOME',
  'NVM_DIR',
  'NVM_BIN',
  'GEM_HOME',
  'GEM_PATH',
  // The system
  'LD_PRELOAD',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
  'BASH_ENV',
  'MODULEPATH',
  'LOADEDMODULES',
];

/** Matches the variables that describe an account on one host, as the session variables do. */
const ACCOUNT_VARIABLE =
  /^(?:HOME|USER|LOGNAME|SHELL|TMPDIR|XDG_(?:CACHE|CONFIG|DATA|STATE)_HOME)=/;

/** Matches a variable such as `https_proxy` or `GOPROXY` that names a port of the caller's machine. */
const LOOPBACK_PROXY =
  /^\w*(?<!no_?)proxy=(?:[\w+]+:\/\/)?(?:[^/]*@)?(?:localhost|127(?:\.\d+){1,3}|0\.0\.0\.0|\[::1?\])(?:[:/]|$)/i;

/** Returns whether a `NAME=value` entry is valid only on the caller's machine. */
export function isHostVariable(entry: string): boolean {
  return isSessionVariable(entry) || ACCOUNT_VARIABLE.test(entry) || LOOPBACK_PROXY.test(entry);
}

/** Returns whether an entry describes the caller's software. It stays behind, as that software does. */
export function isSoftwareVariable(entry: string): boolean {
  return softwareVariables.includes(entry.split('=', 1)[0]!);
}
