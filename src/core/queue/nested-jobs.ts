/**
 * Lends a queued job's CPUs to the queued commands that it runs itself, like the implicit slot of
 * make's jobserver. Otherwise parents could hold all CPUs while they wait for their children. The
 * children that the loan does not cover queue like any other job, so their number stays bounded.
 */
import type { Context } from '../state/daemon-state.ts';
import { addCpus } from '../wire/constraints.ts';
import { sendPendingRequests } from './announcements.ts';
import { getLender } from '../wire/resource-request.ts';

/** Lends each parent's CPUs to its oldest pending children. Children that need more start one at a time. */
export function lendParentCpus(context: Context): void {
  const { pendingJobs, jobs } = context.state;
  const children = [...pendingJobs.values()].filter(
    ({ request }) => request.constraints.wait!.parent,
  );
  if (children.length === 0) return;
  const loans = new Map<string | undefined, number>();
  const addLoan = (lender: string | undefined, cpus: number): unknown =>
    loans.set(lender, addCpus(loans.get(lender) ?? 0, cpus));
  for (const { lender, cpus } of jobs.values()) addLoan(lender, cpus);
  for (const { request } of children) {
    addLoan(getLender(request.constraints), request.constraints.cpus);
  }
  for (const child of children) {
    const { cpus, wait } = child.request.constraints;
    const constraints = {
      ...child.request.constraints,
      wait: { ...wait!, skipsCpuWait: true },
    } as const;
    const lentCpus = loans.get(getLender(constraints)) ?? 0;
    if (wait!.skipsCpuWait || (lentCpus > 0 && addCpus(lentCpus, cpus) > wait!.parent!.cpus)) {
      continue;
    }
    addLoan(getLender(constraints), cpus);
    const request = { ...child.request, constraints };
    pendingJobs.set(child.job, { ...child, request, classKey: `${child.classKey} borrower` });
    sendPendingRequests(context);
  }
}
