/**
 * The protocol on the daemon's Unix socket: one JSON object a line, in both directions.
 *
 * Each request has an `op`. `started`, `ended` and `unreachable` get no answer. The others carry
 * an `id` and get one line with the same `id`, in any order. `place` may get `waiting` lines first. A malformed line gets an `error`.
 * When a connection closes, its unfinished jobs end: the connection is the lease of its jobs.
 *
 * There are two sockets. Every user of this host may use SOCKET. SOCKET.admin also accepts
 * `drain` and `undrain`; only root and the daemon's own user can open it.
 */
import type { Gpu, GrantedGpu } from '../gpus.ts';
import type { JobLabel, Wishes } from './wishes.ts';
import type { About, Counters, DecisionReport, JobReport } from './control-report.ts';

export const CONTROL_REQUEST_BYTES_MAX = 65_536;
/** Enough for a list of more nodes than a cluster file may have. */
export const CONTROL_REPLY_BYTES_MAX = 16 * 1024 * 1024;

export type ControlRequest =
  | {
      readonly op: 'place';
      readonly id: number;
      readonly wishes: Wishes;
      /** Shown to users who ask for `jobs`. */
      readonly label?: JobLabel;
    }
  /** Only dshd itself asks this, for its port 8282. */
  | { readonly op: 'best'; readonly id: number; readonly wishes: Wishes }
  | { readonly op: 'nodes'; readonly id: number }
  /** How the node of a job was chosen; only for recent jobs that this daemon placed. */
  | { readonly op: 'explain'; readonly id: number; readonly job: number }
  | { readonly op: 'counters'; readonly id: number }
  /** The jobs that this daemon placed: the running ones, and the last that ended. */
  | { readonly op: 'jobs'; readonly id: number }
  /** How the daemon was set up. */
  | { readonly op: 'about'; readonly id: number }
  /**
   * Only over the administrator's socket: stop placing jobs on this node; `undrain` reverses
   * this.
   */
  | { readonly op: 'drain'; readonly id: number }
  | { readonly op: 'undrain'; readonly id: number }
  /** `pid`: process id of the command on its node. */
  | { readonly op: 'started'; readonly job: number; readonly pid?: number | undefined }
  /** `outcome`: as in `JobReport`. `pid`: of a command whose start was not reported. */
  | {
      readonly op: 'ended';
      readonly job: number;
      readonly outcome?: string | undefined;
      readonly pid?: number | undefined;
    }
  /** This job has run since before the daemon was restarted. The answer is `placed`, with its new number. */
  | {
      readonly op: 'resume';
      readonly id: number;
      readonly node: string;
      readonly cpus: number;
      readonly memoryBytes: number;
      readonly isHeld?: true;
      readonly runMs: number;
      readonly pid?: number | undefined;
      readonly label?: JobLabel;
    }
  /**
   * The job did not start because its node could not be reached. The node is avoided for a
   * while.
   */
  | { readonly op: 'unreachable'; readonly job: number };

/** The suffix of the administrator's socket. */
export const ADMIN_SUFFIX = '.admin';

/** Operations for root and the daemon's own user only. */
export const administratorOps: readonly ControlRequest['op'][] = ['drain', 'undrain'];

/** One row of the ranked table, best first; also one line of the status port. */
export interface NodeView {
  readonly name: string;
  readonly state: NodeViewState;
  /** What to call ssh with: the `ssh=` attribute, or else the name. */
  readonly destination: string;
  /** Runnable processes, including jobs on their way. */
  readonly load: number;
  readonly loadavg: number;
  readonly cpus: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly jobs: number;
  readonly loadWeight: number;
  readonly memoryWeight: number;
  /** Seconds since the metrics were measured. */
  readonly ageSeconds: number;
  /** The policy's cost of one more job; `null` if the node cannot be chosen. */
  readonly cost: number | null;
  /** The parts of the cost, if the policy gives them. */
  readonly terms?: { readonly [name: string]: number };
  readonly self: boolean;
  /** How packets get there. Absent for this node, and where they can only go by UDP. */
  readonly route?: Route;
  /** Version of the node's dshd, if it was heard directly. */
  readonly version?: string;
  /** Absent: it has none. */
  readonly gpus?: readonly Gpu[];
  /** Why the node was left out, or other remarks: one short phrase, or empty. */
  readonly note: string;
}

/**
 * `low-memory`: chosen only if there is no other node. `silent`: its record is too old to use.
 * `unknown`: nothing was heard since the node was dropped.
 */
export const nodeViewStates = [
  'ok',
  'low-memory',
  'draining',
  'silent',
  'unknown',
  'unreachable',
] as const;
export type NodeViewState = (typeof nodeViewStates)[number];

export type Route = 'udp' | 'ssh' | 'none';

/** Where a job was placed. */
export interface Placement {
  readonly job: number;
  readonly node: string;
  readonly destination: string;
  /** The chosen node is the daemon's own. */
  readonly here: boolean;
  /** The node's `nice=` in the cluster file. */
  readonly nice?: number;
  /** The GPUs that the job may use, and no other ones. */
  readonly gpus?: readonly GrantedGpu[];
}

export type ControlReply =
  | ({ readonly id: number; readonly op: 'placed' } & Placement)
  /**
   * The request waits; `placed` or `refused` follows with the same id. Comes again when the reason has
   * changed. `ended` with this job withdraws the request.
   */
  | { readonly id: number; readonly op: 'waiting'; readonly job: number; readonly reason: string }
  | { readonly id: number; readonly op: 'refused'; readonly reason: string }
  | { readonly id: number; readonly op: 'best'; readonly node: NodeView }
  | { readonly id: number; readonly op: 'nodes'; readonly nodes: readonly NodeView[] }
  | { readonly id: number; readonly op: 'explained'; readonly decision: DecisionReport }
  | { readonly id: number; readonly op: 'counters'; readonly counters: Counters }
  | { readonly id: number; readonly op: 'jobs'; readonly jobs: readonly JobReport[] }
  | { readonly id: number; readonly op: 'about'; readonly about: About }
  | { readonly id: number; readonly op: 'done' }
  /** With the request's `id`, if that could be read. */
  | { readonly op: 'error'; readonly id?: number; readonly reason: string };

/**
 * Reads a line that the daemon sent; undefined: it is no reply. The daemon is believed, since it decides anyway
 * where ssh sends a command. But a destination becomes an argument of ssh, which must never take it for an option.
 */
export function decodeControlReply(line: string): ControlReply | undefined {
  try {
    const reply = JSON.parse(line) as ControlReply;
    const places = reply.op === 'placed' ? [reply] : reply.op === 'nodes' ? reply.nodes : [];
    const isSafe = places.every(({ destination }) => /^[^-]/.test(destination));
    return isSafe && typeof reply.op === 'string' ? reply : undefined;
  } catch {
    return undefined;
  }
}
