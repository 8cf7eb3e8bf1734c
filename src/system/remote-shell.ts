/**
 * Builds the command line that runs a shell command on another host, through ssh, a similar
 * program, or Slurm.
 */
import { basename } from 'node:path';

/**
 * Returns the argv that runs the shell command `command` on `destination`.
 *
 * @param shell The remote shell program and its options. Empty means ssh.
 * @param destination A host, or `slurm:JOB@NODE` for a node of one of the user's Slurm jobs. Such a
 *   node is reached with srun and needs no remote shell.
 * @param outlastsOutages Whether ssh should wait for an unreachable host for as long as TCP does.
 */
export function remoteArgv(
  shell: readonly string[],
  destination: string,
  command: string,
  { outlastsOutages = false } = {},
): [string, ...string[]] {
  const slurmTarget = /^slurm:(\d+)@(.+)$/.exec(destination);
  if (slurmTarget) {
    const [, job, node] = slurmTarget;
    return ['srun', `--jobid=${job}`, `--nodelist=${node}`, ...srunOptions, 'sh', '-c', command];
  }
  const [program = 'ssh', ...options] = shell;
  if (basename(program) === 'ssh')
    options.push(...unattendedSshOptions, `-oServerAliveInterval=${outlastsOutages ? 0 : 5}`);
  return [program, ...options, destination, command];
}

/**
 * Options that make the job step share the node's CPUs and memory with the job's other steps.
 * Without --unbuffered, srun would buffer output by line.
 */
const srunOptions = [
  '--nodes=1',
  '--ntasks=1',
  '--overlap',
  '--mem=0',
  '--cpu-bind=none',
  '--chdir=/',
  '--unbuffered',
  '--quiet',
] as const;

/**
 * Options that make ssh noninteractive, and make it exit soon after the host goes down. They also
 * override what ssh_config may set for interactive use: connection sharing, forwarded ports and a
 * remote command. The user's own ssh options (`dsh -e`) take precedence over these, because they
 * come earlier on the command line and ssh uses the first value that it finds.
 */
const unattendedSshOptions = [
  '-T',
  '-oBatchMode=yes',
  '-oConnectTimeout=10',
  '-oServerAliveCountMax=3',
  '-oControlMaster=no',
  '-oControlPath=none',
  '-oClearAllForwardings=yes',
  '-oRemoteCommand=none',
] as const;
