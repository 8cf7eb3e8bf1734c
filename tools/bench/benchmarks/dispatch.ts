/**
 * The `dispatch` benchmark: the latency of `dsh true` when the agent and its channel already exist.
 */
import { startBenchLab, warmUp } from '../bench-lab.ts';
import { median, percentile } from '../statistics.ts';
import { multiplexedSsh, openMasters, plainSsh } from '../baselines/ssh.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { timeInterleaved } from '../timing.ts';

/** How many rounds apart plain ssh runs, because it takes 20 times as long as multiplexed ssh. */
const PLAIN_SSH_INTERVAL_ROUNDS = 10;

/** Times `true` through dsh, through ssh with and without ControlMaster, and directly. */
export async function benchDispatch(context: BenchContext): Promise<readonly ResultRow[]> {
  const lab = await startBenchLab(context, { hosts: 2 });
  await openMasters(lab, 'h1', ['h2']);
  await warmUp(lab, 'h1', ['h1', 'h2']);
  const times = await timeInterleaved(context, lab, 'h1', {
    commands: {
      exec: { argv: ['true'] },
      dsh: { argv: ['dsh', '-H', 'h2', 'true'] },
      local: { argv: ['dsh', '-H', 'h1', 'true'] },
      withoutBarrier: { argv: ['dsh', '--coherence', 'off', '-H', 'h2', 'true'] },
      master: { argv: [...multiplexedSsh(lab), 'h2', 'true'] },
      plain: { argv: [...plainSsh(lab), 'h2', 'true'], every: PLAIN_SSH_INTERVAL_ROUNDS },
    },
    rounds: context.fullOrQuick(500, 10),
  });
  const direct = median(times.exec);
  const p50 = median(times.dsh);
  return [
    makeRow(['dispatch', 'dsh true, p50'], p50, 'ms', {
      'ssh, ControlMaster': median(times.master),
      ssh: median(times.plain),
      'no dispatch': direct,
    }),
    makeRow(['dispatch', 'dsh true, p99'], percentile(times.dsh, 99), 'ms', {
      'ssh, ControlMaster': percentile(times.master, 99),
      ssh: percentile(times.plain, 99),
      'no dispatch': percentile(times.exec, 99),
    }),
    // A local filesystem needs no coherence barrier, so `--coherence auto` should cost nothing.
    makeRow(['dispatch', 'dsh true, local filesystem, p50'], p50, 'ms', {
      '--coherence off': median(times.withoutBarrier),
    }),
    makeRow(['dispatch', 'dsh true, local node, p50'], median(times.local), 'ms', {
      'no dispatch': direct,
    }),
  ];
}
