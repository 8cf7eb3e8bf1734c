/**
 * The protocol between the job service and the C client, which uses frames (`frame.ts`) and field
 * lists on a socket of its own.
 *
 *     dsh --detach    REQUEST -> JOB_RESPONSE with the job's ID
 *     a supervisor    JOB_REPORT -> JOB_RESPONSE with the launch, then a JOB_REPORT for each change,
 *                     and JOB_REPORT with the wait status -> JOB_RESPONSE once that is stored
 *
 * A client that loses its connection repeats its last frame. Supervisors outlive upgrades, so there
 * is no HELLO, and new fields must be optional.
 *
 * A client that the API has started writes a JOB_REPORT with its node and outcome to the descriptor
 * in `OUTCOME_VARIABLE` before it exits. Only the first report counts, because a child that cannot
 * execute the command reports that before its parent reports the child's exit.
 */
import { failureReasons } from '../outcome.ts';
import type { Result } from '../result.ts';
import {
  createFieldDecoder,
  type FieldInputs,
  type FieldTable,
  type FieldValues,
} from './field-list.ts';
import type { AttemptResult } from './job-service.ts';

/** The name of the socket in the job directory. */
export const JOB_FRAME_SOCKET = 'frames.sock';

/** The ways in which a client's command can finish. */
export const outcomeKinds = {
  exited: 0,
  signaled: 1,
  notStarted: 2,
  timedOut: 3,
  lost: 4,
} as const;

/** The fields of JOB_REPORT: a supervisor's whole state. */
export const jobReportFields = {
  /** The task's number. */
  task: { tag: 1, type: 'text', default: '' },
  supervisorPid: { tag: 2, type: 'number', default: 0 },
  /** The client's process ID, or 0 until the supervisor has received the launch. */
  clientPid: { tag: 3, type: 'number', default: 0 },
  /** The command's node, or empty until the command has started. */
  node: { tag: 4, type: 'text', default: '' },
  pid: { tag: 5, type: 'number', default: 0 },
  isDisconnected: { tag: 6, type: 'flag' },
  isLogIncomplete: { tag: 7, type: 'flag' },
  /** The supervisor's descriptors for a batch job's requests, and for the responses. */
  channel: { tag: 8, type: 'number', isRepeated: true },
  cpuMs: { tag: 9, type: 'number', default: 0 },
  /** The peak memory use, or 0 if the usage is unknown. */
  peakMemoryBytes: { tag: 10, type: 'number', default: 0 },
  /** The client's status from waitpid(2), once it has exited. */
  waitStatus: { tag: 11, type: 'number' },
  outcomeKind: { tag: 12, type: 'number', default: 0 },
  /** The client's error message. */
  message: { tag: 13, type: 'text', default: '' },
  /** One of `failureReasons`, if the command has not started. */
  failureReason: { tag: 14, type: 'number' },
} as const satisfies FieldTable;

/** The fields of JOB_RESPONSE. Those from `ageMs` on make up the launch. */
export const jobResponseFields = {
  /** An exit status of dsh, if the request was rejected. */
  status: { tag: 1, type: 'number' },
  /** The error, or a reminder for a submitter at a terminal. */
  message: { tag: 2, type: 'text' },
  id: { tag: 3, type: 'text' },
  /** The number of the supervisor's next task, if it gets one. */
  nextTask: { tag: 4, type: 'text' },
  /** A notice for any submitter. */
  notice: { tag: 17, type: 'text' },
  /** The time since the job's submission. */
  ageMs: { tag: 5, type: 'number' },
  logSegment: { tag: 6, type: 'number' },
  /** No longer sent. Delete it with the next protocol version. */
  logLimitBytes: { tag: 7, type: 'number' },
  /** Whether the job's stdin and stdout carry requests to the service. */
  hasChannel: { tag: 8, type: 'flag' },
  umask: { tag: 9, type: 'number' },
  /** The nice value plus 20. */
  nice: { tag: 10, type: 'number' },
  /** `Launch.limits`, separated by spaces. */
  limits: { tag: 11, type: 'text' },
  directory: { tag: 12, type: 'string' },
  /** The command line of dsh itself. */
  argv: { tag: 13, type: 'string', isRepeated: true },
  environment: { tag: 14, type: 'string', isRepeated: true },
  /** Whether the job service has chosen the node (see `requestFields.isNodeGranted`). */
  isNodeGranted: { tag: 16, type: 'flag' },
  /** Whether reading the job's stdin must fail. */
  hasWithheldInput: { tag: 18, type: 'flag' },
} as const satisfies FieldTable;

/** The contents of a JOB_RESPONSE. */
export type JobResponse = FieldInputs<typeof jobResponseFields>;
/** A decoded JOB_REPORT, with a result once the attempt has ended. */
export type SupervisorReport = ReportFields & { readonly result: AttemptResult | undefined };
type ReportFields = FieldValues<typeof jobReportFields>;

/** The failures that are not retried. Their cause is the request itself. */
const FINAL_FAILURES = ['bad-request', 'unforwardable'] as const;

const decodeReportFields = createFieldDecoder(jobReportFields);

/** Decodes the payload of JOB_REPORT. */
export function decodeJobReport(bytes: Uint8Array): Result<SupervisorReport> {
  const fields = decodeReportFields(bytes);
  if (!fields.ok) return fields;
  return { ok: true, value: { ...fields.value, result: toResult(fields.value) } };
}

/** Returns how a client has ended, or undefined while it runs. */
export function toResult({
  waitStatus,
  outcomeKind,
  message,
  failureReason,
}: Pick<ReportFields, 'waitStatus' | 'outcomeKind' | 'message'> & Partial<ReportFields>):
  | AttemptResult
  | undefined {
  if (waitStatus === undefined) return undefined;
  // These are WTERMSIG and WEXITSTATUS of waitpid(2).
  const signal = waitStatus & 0x7f;
  const status = waitStatus >> 8;
  if (signal !== 0) return { kind: 'killed', status: 128 + signal };
  if (outcomeKind === outcomeKinds.notStarted) {
    const isFinal = FINAL_FAILURES.some((name) => failureReasons[name] === failureReason);
    return { kind: 'not-started', status, message, ...(isFinal && { isFinal }) };
  }
  if (outcomeKind === outcomeKinds.lost) return { kind: 'lost', status, message };
  return { kind: outcomeKind === outcomeKinds.timedOut ? 'timed-out' : 'exited', status };
}
