/** The `stream` benchmark: the throughput of a remote command's stdin and stdout. */
import type { Lab } from '../../lab/cluster.ts';
import { shellQuote } from '../../lab/configuration.ts';
import { runOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { median, convertStatistic } from '../statistics.ts';
import { multiplexedSsh, openMasters, plainSsh } from '../baselines/ssh.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { type TimedCommand, timeInterleaved } from '../timing.ts';

const directions = ['stdin', 'stdout'] as const;
const AES_GCM = 'aes128-gcm@openssh.com';

/** Pipes 1 GiB in each direction through dsh and ssh, with the default cipher and with AES-GCM. */
export async function benchStream(context: BenchContext): Promise<readonly ResultRow[]> {
  const lab = await startBenchLab(context, { hosts: 2 });
  await openMasters(lab, 'h1', ['h2']);
  await warmUp(lab, 'h1', ['h2']);
  const aes = await connectWithAesGcm(lab);
  const mebibytes = context.fullOrQuick(1024, 8);
  const rows: ResultRow[] = [];
  for (const direction of directions) {
    const pipelineFor = direction === 'stdin' ? remoteStdinCommand : remoteStdoutCommand;
    const times = await timeInterleaved(context, lab, 'h1', {
      commands: {
        dsh: pipelineFor(['dsh', '-H', 'h2'], mebibytes),
        master: pipelineFor([...withStdinForwarding(multiplexedSsh(lab)), 'h2'], mebibytes),
        plain: pipelineFor([...withStdinForwarding(plainSsh(lab)), 'h2'], mebibytes),
        aesDsh: pipelineFor(aes.dsh, mebibytes),
        aesMaster: pipelineFor(aes.master, mebibytes),
      },
      rounds: context.fullOrQuick(3, 1),
    });
    const rate = (samples: readonly number[]): ReturnType<typeof median> =>
      convertStatistic(median(samples), (ms) => (mebibytes * 1000) / ms);
    const [master, plain] = [rate(times.master), rate(times.plain)];
    const name = `${mebibytes} MiB through ${direction}`;
    rows.push(
      makeRow(['stream', name], rate(times.dsh), 'MiB/s', {
        'ssh, ControlMaster': master,
        ssh: plain,
      }),
      makeRow(['stream', `${name}, AES-GCM`], rate(times.aesDsh), 'MiB/s', {
        'ssh, ControlMaster, AES-GCM': rate(times.aesMaster),
      }),
    );
  }
  return rows;
}

/** Opens further connections to h2 that use AES-GCM, and returns the launchers that reuse them. */
async function connectWithAesGcm(lab: Lab): Promise<Record<'dsh' | 'master', readonly string[]>> {
  const ssh = [...withStdinForwarding(plainSsh(lab)), '-c', AES_GCM];
  const dsh = ['dsh', '--rsh', ssh.join(' '), '-H', 'h2'];
  const master = [...ssh, '-S', `${lab.directory}/aes.master`];
  await runOn(lab, 'h1', [...dsh, 'true']);
  await runOn(lab, 'h1', [...master, '-nM', '-o', 'ControlPersist=yes', 'h2', 'true']);
  return { dsh: dsh.map(shellQuote), master: [...master, 'h2'] };
}

/**
 * Returns a shell pipeline that sends data to the stdin of a remote command. The remote command is
 * `wc`, because `cat` would also send the data back.
 *
 * @param launcher The dsh or ssh command line to put before the remote command.
 */
function remoteStdinCommand(launcher: readonly string[], mebibytes: number): TimedCommand {
  return shellCommand(`head -c ${mebibytes}M /dev/zero | ${launcher.join(' ')} wc -c`);
}

/** Returns a command that reads the stdout of a remote command. */
function remoteStdoutCommand(launcher: readonly string[], mebibytes: number): TimedCommand {
  return shellCommand(`${launcher.join(' ')} head -c ${mebibytes}M /dev/zero | cat`);
}

function shellCommand(text: string): TimedCommand {
  return { argv: ['sh', '-c', text] };
}

/** Removes `-n` from an ssh command, so that ssh forwards its stdin. */
function withStdinForwarding(argv: readonly string[]): readonly string[] {
  return argv.filter((argument) => argument !== '-n');
}
