/** The warm case: `dsh true`, with the agent and its connection already there. */
import { startBenchLab, warmUp } from '../bench-lab.ts';
import { median, percentile } from '../statistics.ts';
import { multiplexedSsh, openMasters, plainSsh } from '../baselines/ssh.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { timeInTurn } from '../timing.ts';

/** Relative to an ssh that need not connect either. */
const SHARE_OF_SSH = 0.25;
const P99_PER_P50 = 3;
/** When the chosen node is this one, over running the command without dsh. */
const HERE_MS = 1.5;
/** Files on a local file system need no file sync check, so `--coherence auto` must cost nothing. */
const CARE_MAX = 1.03;
/** An ssh that connects takes 20 times as long as one that does not, so it runs less often. */
const PLAIN_EVERY = 10;

export async function benchDispatch(setting: Setting): Promise<readonly Row[]> {
  const lab = await startBenchLab(setting, { hosts: 2 });
  await openMasters(lab, 'h1', ['h2']);
  await warmUp(lab, 'h1', ['h1', 'h2']);
  const taken = await timeInTurn(setting, lab, 'h1', {
    commands: {
      exec: { words: ['true'] },
      dsh: { words: ['dsh', '-H', 'h2', 'true'] },
      here: { words: ['dsh', '-H', 'h1', 'true'] },
      unseen: { words: ['dsh', '--coherence', 'off', '-H', 'h2', 'true'] },
      master: { words: [...multiplexedSsh(lab), 'h2', 'true'] },
      plain: { words: [...plainSsh(lab), 'h2', 'true'], every: PLAIN_EVERY },
    },
    rounds: setting.count(500, 10),
  });
  const plain = median(taken.exec);
  const p50 = median(taken.dsh);
  const unseen = median(taken.unseen);
  const master = median(taken.master);
  const limit = SHARE_OF_SSH * master.value;
  const basis = `${SHARE_OF_SSH} x ssh, ControlMaster`;
  return [
    makeRow(['dispatch', 'dsh true, p50'], p50, 'ms', {
      goal: { relation: '<=', limit, basis },
      peers: {
        'ssh, ControlMaster': master,
        ssh: median(taken.plain),
        'no dispatch': plain,
      },
    }),
    makeRow(['dispatch', 'dsh true, p99'], percentile(taken.dsh, 99), 'ms', {
      goal: { relation: '<=', limit: P99_PER_P50 * p50.value, basis: `${P99_PER_P50} x its p50` },
      peers: {
        'ssh, ControlMaster': percentile(taken.master, 99),
        ssh: percentile(taken.plain, 99),
        'no dispatch': percentile(taken.exec, 99),
      },
    }),
    makeRow(['dispatch', 'dsh true, local files, p50'], p50, 'ms', {
      goal: {
        relation: '<=',
        limit: CARE_MAX * unseen.value,
        basis: `${CARE_MAX} x --coherence off`,
      },
      peers: { '--coherence off': unseen },
    }),
    makeRow(['dispatch', 'dsh true, this node, p50'], median(taken.here), 'ms', {
      goal: {
        relation: '<=',
        limit: plain.value + HERE_MS,
        basis: `no dispatch + ${HERE_MS} ms`,
      },
      peers: { 'no dispatch': plain },
    }),
  ];
}
