/**
 * The environment variables that describe the caller's software. A command of `dsh --sync` runs the
 * node's programs, so it gets the node's values of these.
 *
 * As in `session-variables.ts`, the names are exact. dsh(1) lists them too.
 */
export const softwareVariables: readonly string[] = [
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
