/** The command line that runs a line of shell on another host: by ssh, a similar program, or Slurm. */
import { basename } from 'node:path';

/**
 * `shell` is the remote shell with its own options; empty means ssh. The destination `slurm:JOB@NODE`
 * is a node of a job that this user has in Slurm, and needs no remote shell.
 */
export function remoteWords(
  shell: readonly string[],
  destination: string,
  text: string,
): [string, ...string[]] {
  const ofSlurm = /^slurm:(\d+)@(.+)$/.exec(destination);
  if (ofSlurm) {
    const [, job, node] = ofSlurm;
    return ['srun', `--jobid=${job}`, `--nodelist=${node}`, ...srunOptions, 'sh', '-c', text];
  }
  const [program = 'ssh', ...options] = shell;
  if (basename(program) === 'ssh') options.push(...unattendedSshOptions);
  return [program, ...options, destination, text];
}

/**
 * The step shares the node's CPUs and memory with the other steps of the job. Without --unbuffered,
 * srun would hold back output until the end of a line.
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
 * This ssh asks no questions and ends soon after the node is gone. It uses its own connection, and
 * ignores what the user's configuration sets up for interactive use: a shared master, forwarded
 * ports, a remote command. The user's own -e options come first, so they win.
 */
const unattendedSshOptions = [
  '-T',
  '-oBatchMode=yes',
  '-oConnectTimeout=10',
  '-oServerAliveInterval=5',
  '-oServerAliveCountMax=3',
  '-oControlMaster=no',
  '-oControlPath=none',
  '-oClearAllForwardings=yes',
  '-oRemoteCommand=none',
] as const;
