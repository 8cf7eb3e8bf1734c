/** Inspects the process that submits a job, so that the job runs as if that process had started it. */
import { existsSync, readlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Job } from '../core/detached/job.ts';
import { isSessionVariable } from '../core/session-variables.ts';
import type { JobServiceRequest, Launch } from '../core/wire/job-service.ts';
import { readInstallationTimeMs } from '../installation/installation.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import {
  describeCaller,
  fromBytes,
  readAttributes,
  readStatusField,
  readStrings,
} from '../os/processes/process-attributes.ts';
import { readProcess, readProcessLink } from '../os/processes/process-tree.ts';
import { sandbox } from './sandbox.ts';
import type { Service } from './service-state.ts';

const SCHED_IDLE = 5;
const installedMs = readInstallationTimeMs();

type Caller = JobServiceRequest<'submit'>['caller'];

/**
 * Checks that this service suits the caller. Jobs are children of the service, and inherit what it
 * cannot change about itself. If the caller's job would suffer from that, the service exits, and
 * the caller starts a better one.
 *
 * @throws If the caller and the unfinished jobs need different services.
 */
export function checkCaller(service: Service, caller: Caller): void {
  const isIncompatible = !isCompatible(caller);
  if (isIncompatible && service.store.listUnfinished().some(isFromThisSandbox)) {
    throw new Error(
      'your unfinished jobs were submitted with another primary group or from another sandbox; set DSH_JOB_STORE to any name to use a separate job store',
    );
  }

  const { pid } = caller;
  if (isIncompatible || hasMorePrivileges(pid) || readCallerInstallationTimeMs(pid) > installedMs) {
    commitAndExit(service);
  }
  exitIfUnableToStartJobs(service, caller);
}

/**
 * Exits if the service can start none of its jobs, but one that the caller starts might: because
 * its programs have been deleted, or because the jobs are from another sandbox.
 */
export function exitIfUnableToStartJobs(service: Service, caller: Caller): void {
  const { isEmpty, unfinishedJobs } = service.store.schedule;
  const hasOnlyOtherSandboxJobs = !isEmpty && !unfinishedJobs.some(isFromThisSandbox);
  if (hasOnlyOtherSandboxJobs && !isCompatible(caller)) commitAndExit(service);

  if (existsSync(findNativeProgram('dsh'))) return;
  if (isCompatible(caller) && readCallerInstallationTimeMs(caller.pid) > 0) commitAndExit(service);
}

function isFromThisSandbox(job: Job): boolean {
  return job.sandbox === sandbox;
}

/** Commits the store and exits. The client then starts another service, and repeats its request. */
function commitAndExit({ store }: Service): never {
  store.commit();
  process.exit(0);
}

function isCompatible({ pid, pidNamespace }: Caller): boolean {
  return (
    pidNamespace === describeCaller().pidNamespace && readContext(pid) === readContext(process.pid)
  );
}

function readContext(pid: number): string {
  // A link that cannot be read differs from any that can, such as those of this process.
  const links = ['ns/mnt', 'ns/net', 'root'].map((name) => readProcessLink(pid, name));
  return [...links, readStatusField(pid, 'Gid')].join();
}

function hasMorePrivileges(pid: number): boolean {
  const own = readAttributes(process.pid);
  const theirs = readAttributes(pid);
  const ownGroups = readGroups(process.pid);
  return (
    (hasIdlePolicy(process.pid) && !hasIdlePolicy(pid)) ||
    readStatusField(process.pid, 'NoNewPrivs') > readStatusField(pid, 'NoNewPrivs') ||
    own.nice > Math.max(0, theirs.nice) ||
    own.limits.some(([, hard], resource) => isLowerLimit(hard, theirs.limits[resource]![1])) ||
    readGroups(pid).some((group) => !ownGroups.includes(group))
  );
}

function readGroups(pid: number): string[] {
  return readStatusField(pid, 'Groups').match(/\d+/g) ?? [];
}

function hasIdlePolicy(pid: number): boolean {
  return readProcess(pid)?.schedulingPolicy === SCHED_IDLE;
}

/** Returns whether a resource limit is lower than another. A negative one means unlimited. */
function isLowerLimit(limit: number, other: number): boolean {
  return limit >= 0 && (other < 0 || limit < other);
}

/** Returns when a process's version of dsh was installed or built, or NaN if that is unknown. */
function readCallerInstallationTimeMs(pid: number): number {
  // Node.js may be outside the installation, but its script, which follows one option, never is.
  const [name = '', , script = ''] = readStrings(pid, 'cmdline').map(fromBytes);
  const entry = name.endsWith('/node') ? script : dirname(readlinkSync(`/proc/${pid}/exe`));
  return readInstallationTimeMs(dirname(entry));
}

/** Gives a job that a remote node has submitted the credentials and sockets of the submitting job. */
export function inheritSessionVariables(launch: Launch, parent: Launch): Launch {
  const environment = [
    ...launch.environment.filter((entry) => !isSessionVariable(entry)),
    ...parent.environment.filter(isSessionVariable),
  ];
  return { ...launch, environment };
}
