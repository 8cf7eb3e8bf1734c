/**
 * The default rules of the export policy: which of the user's files a remote node may not read or
 * change. native/fs/server/access/path-rules.h defines the kinds of rule and the syntax of their patterns.
 *
 * Two properties do most of the work. A file that a login would execute cannot be changed, and an
 * owner-only file under one of the home directory's dot-names cannot be read. The lists below name
 * the files that have the first property, and the exceptions to the second.
 */
import type { ruleKinds } from '../core/wire/file-server.ts';
import { JOB_STORES_NAME } from '../core/names.ts';
import {
  HOME_CONFIG_DIRECTORY,
  HOME_STATE_DIRECTORY,
  HOME_TRUST_LIST,
  privatePaths,
} from '../installation/private-directory.ts';

/** A rule, which covers the paths that match `path` and everything below them. */
export interface Rule {
  readonly kind: (typeof ruleKinds)[number];
  readonly path: string;
}

/** Returns the rules for a home directory. */
export function listHomeRules(home: string): Rule[] {
  return [
    ...toRules('private', dotNames, home),
    ...toRules('secret', secrets, home),
    ...toRules('read-only', [...shellFiles, ...otherStartupFiles, ...neededStartupFiles], home),
    ...toRules('readable', [...neededStartupFiles, ...publicSshFiles], home),
    ...toRules('readable', [...packageSettings, HOME_TRUST_LIST], home),
    ...toRules('usable', [...caches, ...toolchains], home),
  ];
}

/** Returns the rules for paths outside the user's home directory. */
export function listSystemRules(isRoot: boolean): Rule[] {
  const ownDirectories = [privatePaths.temporary(), privatePaths.persistent()];
  const everyone = [
    ...toRules('secret', ['krb5cc*', '/etc/dsh/key']),
    ...toRules('private', ['x509up_u*', JOB_STORES_NAME]),
    ...toRules(
      'secret',
      ownDirectories.map((path) => path.replace(/\d+$/, '#')),
    ),
  ];
  if (!isRoot) return everyone;
  // File permissions do not stop root, who may invoke dsh in /etc or in another user's home.
  return [
    ...everyone,
    ...listHomeRules('/home/*'),
    ...toRules('private', ['*'], '/etc'),
    ...toRules('secret', words('shadow* gshadow* krb5.keytab ssl/private ssh/*_key'), '/etc'),
    ...toRules('read-only', words('dsh profile* bash* zsh* fish csh* environment'), '/etc'),
  ];
}

/** Returns rules of one kind. If `directory` is given, `paths` are relative to it. */
export function toRules(kind: Rule['kind'], paths: readonly string[], directory?: string): Rule[] {
  const prefix = directory === undefined ? '' : directory.replace(/\/?$/, '/');
  return paths.map((path) => ({ kind, path: prefix + path }));
}

/** Returns whether a rule keeps a node from changing the files that it covers. */
export function isUnchangeable({ kind }: Rule): boolean {
  return kind === 'secret' || kind === 'read-only';
}

/** Returns whether a pattern matches `path` or one of its ancestors. Ignores `#`. */
export function covers(pattern: string, path: string): boolean {
  // Most patterns differ before their first wildcard, which is much faster to check.
  const star = pattern.indexOf('*');
  if (!path.startsWith(star < 0 ? pattern : pattern.slice(0, star))) return false;
  const names = path.split('/');
  return pattern.split('/').every((each, index) => matchesName(each, names[index]));
}

/** Returns whether a pattern can match something strictly below `path`. Ignores `#`. */
export function liesBelow(pattern: string, path: string): boolean {
  const patterns = pattern.split('/');
  const names = path.split('/');
  return (
    patterns.length > names.length &&
    names.every((name, index) => matchesName(patterns[index]!, name))
  );
}

function matchesName(pattern: string, name: string | undefined): boolean {
  const star = pattern.indexOf('*');
  if (star < 0 || name === undefined) return name === pattern;
  return (
    name.startsWith(pattern.slice(0, star)) && name.slice(star).endsWith(pattern.slice(star + 1))
  );
}

function words(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}

/**
 * The places in which programs keep their state, and browsers save keys. Directories that hold the
 * state of many programs have their own patterns, so that neither their mode nor working in them
 * affects what they hold.
 */
const dotNames = words(`.* .config/* .local/* .local/share/* .local/state/*
  .local/share/jupyter/runtime/* .gradle/gradle.properties snap/* Downloads`);

/** Files that hold credentials, whatever their mode, and the records of batch jobs. */
const secrets = words(`.ssh .gnupg .aws .azure .config/gcloud .config/gh .config/op .config/rclone
  .config/sops .docker/config.json .docker/contexts .docker/trust .git-credentials
  .config/git/credentials .kube .my.cnf .netrc .password-store .pgpass .pypirc .vault-token
  .cargo/credentials* .local/share/keyrings .mozilla .config/google-chrome .config/chromium
  snap/firefox snap/chromium .cache/mozilla .cache/google-chrome .cache/chromium
  .cache/huggingface/token .cache/huggingface/stored_tokens .mamba/auth ${HOME_STATE_DIRECTORY}
  ${HOME_CONFIG_DIRECTORY}/key* ${HOME_CONFIG_DIRECTORY}/clusters`);

/** What ssh needs in a remote command. It gets its keys from a forwarded ssh-agent. */
const publicSshFiles = words('.ssh/config* .ssh/known_hosts* .ssh/*.pub');

/** The start-up files of shells. */
export const shellFiles = words(`.profile* .bashrc* .bash_profile .bash_login .bash_logout
  .bash_aliases .bash_completion* .zshenv* .zprofile .zshrc* .zlogin .zlogout .zsh .oh-my-zsh .kshrc
  .mkshrc .shrc .cshrc .tcshrc .login .logout .xonshrc .inputrc .config/fish .config/zsh
  .config/nushell .local/share/bash-completion .local/share/fish/vendor_*`);

/** Other files that make the local node run a program without being asked, and dsh's own files. */
const otherStartupFiles = words(`.pam_environment .xprofile .xinitrc .xsession* .forward .rhosts
  .shosts .k5login .config/autostart .config/environment.d .config/systemd .local/share/systemd
  .config/direnv .local/share/direnv ${HOME_CONFIG_DIRECTORY}`);

/** Start-up files that commands must be able to read, whatever their mode. */
const neededStartupFiles = words(`bin .local/bin .gitconfig .config/git/config .cargo/env*
  .local/lib/dsh .local/lib/dsh-* .local/lib/node_modules/dsh-cluster`);

const caches = words(`.cache .ccache .config/ccache .npm .yarn .pnpm-store .local/share/pnpm
  .m2/repository .m2/wrapper .gradle .ivy2 .sbt/boot .nuget/packages .nv .triton .keras .ipython
  .config/matplotlib .local/share/jupyter .config/go .config/git/ignore .config/git/attributes`);

const toolchains = words(`.cargo .rustup .conda .mamba .local/share/mamba .pixi .pyenv .venv
  .virtualenvs .local/share/virtualenvs .local/share/uv/python .local/share/uv/tools .local/pipx
  .local/share/pipx .local/lib .local/lib64 .local/include .nvm .volta .bun .sdkman .jdks .rbenv
  .asdf .local/share/mise .ghcup .opam .elan .julia/artifacts .julia/compiled .julia/packages`);

/**
 * The settings of package managers. They may hold a registry's token, but a tool that cannot read
 * them silently installs from the public registry.
 */
const packageSettings = words(`.npmrc .yarnrc .yarnrc.yml .config/pnpm .bunfig.toml
  .config/pip/pip.conf .pip/pip.conf .config/uv/uv.toml .config/pypoetry/config.toml
  .config/pdm/config.toml .pydistutils.cfg .condarc .mambarc .config/conda .config/pixi/config.toml
  .m2/settings.xml .m2/toolchains.xml .mavenrc .gradle/gradle.properties .sbt/repositories .gemrc
  .bundle/config .nuget/NuGet .config/NuGet .config/composer/config.json .composer/config.json`);

/** The settings of tools, which may hold credentials. The scan follows their links too. */
export const toolSettings = [
  ...packageSettings,
  ...words(`.jupyter/jupyter_config.py .jupyter/jupyter_config.json
  .jupyter/jupyter_server_config.py .jupyter/jupyter_lab_config.py .jupyter/jupyter_notebook_config.py
  .jupyter/jupyter_nbconvert_config.py`),
];

/** The state of tools that is owner-only merely because of the user's umask. */
export const toolState = words('.jupyter/migrated .jupyter/lab .jupyter/nbconfig .gitignore*');

/** The environment variables that move files out of their usual place in the home directory. */
export const relocations: Readonly<Record<string, string>> = {
  HOME: '',
  XDG_CONFIG_HOME: '.config',
  XDG_DATA_HOME: '.local/share',
  XDG_STATE_HOME: '.local/state',
  XDG_CACHE_HOME: '.cache',
  CARGO_HOME: '.cargo',
  HF_HOME: '.cache/huggingface',
  GNUPGHOME: '.gnupg',
  DOCKER_CONFIG: '.docker',
  GIT_CONFIG_GLOBAL: '.gitconfig',
};
