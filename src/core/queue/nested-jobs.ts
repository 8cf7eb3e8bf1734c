/**
 * Lends a queued job's CPUs to the queued commands that it runs itself, like the implicit slot of
 * make's jobserver. Otherwise parents could hold all CPUs while they wait for their children. The
 * children that the loan does not cover queue like any other job, so their number stays bounded.
 */
import type { Context } from '../state/daemon-state.ts';
import type { PendingJob } from '../state/queue-state.ts';
import { addCpus } from '../wire/constraints.ts';
import { sendPendingRequests } from './announcements.ts';
import { getLender } from '../wire/resource-request.ts';

/** The borrowed CPUs by lender (see `getLender`). */
type Loans = Map<string | undefined, number>;

/** Lends each parent's CPUs to its oldest pending children. Children that need more start one at a time. */
export function lendParentCpus(context: Context): void {
  const { pendingJobs } = context.state;
  const children = [...pendingJobs.values()].filter(
    ({ request }) => request.constraints.wait!.parent,
  );
  if (children.length === 0) return;

  const loans = sumLoans(context, children);
  for (const child of children) {
    const wait = child.request.constraints.wait!;
    if (wait.skipsCpuWait) continue;
    const constraints = {
      ...child.request.constraints,
      wait: { ...wait, skipsCpuWait: true },
    } as const;
    const lender = getLender(constraints);
    const lentCpus = loans.get(lender) ?? 0;
    if (lentCpus > 0 && addCpus(lentCpus, constraints.cpus) > wait.parent!.cpus) continue;

    addLoan(loans, lender, constraints.cpus);
    const request = { ...child.request, constraints };
    pendingJobs.set(child.job, { ...child, request, classKey: `${child.classKey} borrower` });
    sendPendingRequests(context);
  }
}

/** Returns what the placed jobs and the pending `children` have borrowed so far. */
function sumLoans({ state }: Context, children: readonly PendingJob[]): Loans {
  const loans: Loans = new Map();
  for (const { lender, cpus } of state.jobs.values()) addLoan(loans, lender, cpus);
  for (const { request } of children) {
    addLoan(loans, getLender(request.constraints), request.constraints.cpus);
  }
  return loans;
}

function addLoan(loans: Loans, lender: string | undefined, cpus: number): void {
  loans.set(lender, addCpus(loans.get(lender) ?? 0, cpus));
}
