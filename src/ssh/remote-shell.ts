/**
 * Builds the command line that runs a shell command on another host, through ssh, a similar
 * program, or Slurm.
 */
import { basename } from 'node:path';
import { buildStepArgv, parseSlurmTarget } from './slurm-step.ts';
import { remoteProgramCommand } from '../core/text/remote-programs.ts';
import { findClusterId } from '../installation/membership.ts';

/** One way for ssh to log in to a host (`ssh-config.ts`). */
export interface LoginMethod {
  readonly connectTimeoutMs: number;
  /** Whether to go through the user's ControlMaster instead of a new connection. */
  readonly usesMaster: boolean;
  /** The ssh options that would reach the same host and account after the configuration has changed. */
  readonly route?: readonly string[];
  /** The options that undo settings of this host, or for srun those that depend on the node. */
  readonly overrides?: readonly string[];
  /** Further ssh options, which take precedence only over the configuration. */
  readonly extraOptions?: readonly string[];
}

/** The limit on concurrent connections, which protects both sshd and the local host. */
export const CONNECTIONS_MAX = 32;

/** The ConnectTimeout for a host that has neither its own nor a proxy. */
export const DEFAULT_CONNECT_TIMEOUT_MS = 10_000;

/**
 * Returns the argv that runs the shell command `command` on `destination`.
 *
 * @param shell The remote shell program and its options. Empty means ssh.
 * @param destination A host, or `slurm:JOB@NODE` for a node of one of the user's Slurm jobs. Such a
 *   node is reached with srun and needs no remote shell.
 * @param outlastsOutages Whether ssh should wait for an unreachable host for as long as TCP does.
 *   Keepalives then only keep an unused connection in the tables of routers and firewalls.
 */
export function remoteArgv(
  shell: readonly string[],
  destination: string,
  command: string,
  {
    outlastsOutages = false,
    usesMaster = false,
    connectTimeoutMs = DEFAULT_CONNECT_TIMEOUT_MS,
    overrides = [] as readonly string[],
    extraOptions = [] as readonly string[],
  } = {},
): [string, ...string[]] {
  const slurmTarget = parseSlurmTarget(destination);
  if (slurmTarget) return buildStepArgv(slurmTarget, overrides, command);

  const [program = 'ssh', ...options] = shell;
  if (isSsh(shell, destination)) {
    options.push(
      ...unattendedSshOptions,
      ...overrides,
      `-oConnectTimeout=${connectTimeoutMs / 1000}`,
      `-oServerAliveInterval=${outlastsOutages ? 120 : 5}`,
      `-oServerAliveCountMax=${outlastsOutages ? 1_000_000 : 3}`,
      ...(usesMaster ? [] : ['-oControlPath=none']),
      ...extraOptions,
    );
  }
  return [program, ...options, destination, command];
}

/** Returns whether OpenSSH's options apply to the program that reaches `destination`. */
export function isSsh([program = 'ssh']: readonly string[], destination: string): boolean {
  return basename(program) === 'ssh' && !destination.startsWith('slurm:');
}

/** Returns the command line for the dshexec of a full installation, unless DSH_EXEC overrides it. */
export function dshexecCommand(environment: NodeJS.ProcessEnv): string {
  return environment['DSH_EXEC'] || remoteProgramCommand('dshexec', findClusterId(environment));
}

/**
 * Options that make ssh noninteractive. They also override
 * what ssh_config may set for interactive use: becoming a master, forwarded ports, and
 * remote and local commands. The user's own ssh options (`dsh -e`) take precedence over these, because they
 * come earlier on the command line and ssh uses the first value that it finds.
 */
const unattendedSshOptions = [
  '-T',
  '-oBatchMode=yes',
  '-oControlMaster=no',
  '-oClearAllForwardings=yes',
  '-oRemoteCommand=none',
  '-oPermitLocalCommand=no',
] as const;
