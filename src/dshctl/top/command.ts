/**
 * Implements `dshctl top`, which shows the cluster and refreshes the display until the user quits.
 */
import { resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { dshctlStatuses, exitError } from '../../cli/exit-status.ts';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import type { SortField } from '../nodes/node-order.ts';

interface TopOptions {
  /** The refresh interval, in milliseconds. */
  readonly interval: number;
  readonly sort: SortField;
}

/**
 * Runs the full-screen monitor until the user quits.
 *
 * @throws If stdin or stdout is not a terminal, or no daemon is running.
 */
export async function top({ interval, sort }: TopOptions): Promise<void> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) {
    throw exitError(
      'top needs a terminal; in scripts, use dshctl status --json',
      dshctlStatuses.usage,
    );
  }
  // Report a missing daemon before switching to the alternate screen.
  await withDaemon((daemon) => daemon.counters());
  await resumeJobService();
  // ink reads these when it loads. It would draw nothing in CI, and start a debugger with DEV.
  for (const name of ['CI', 'CONTINUOUS_INTEGRATION', 'DEV']) delete process.env[name];
  const { runTop } = await import('./app.tsx');
  await runTop(sort, interval);
}
