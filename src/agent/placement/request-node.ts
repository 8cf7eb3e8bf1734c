/** Where a command runs: asks dshd, and handles the case that there is none. */
import { availableParallelism, hostname, loadavg } from 'node:os';
import type { GrantedGpu } from '../../core/gpus.ts';
import { shareOf } from '../../core/load/reservation-table.ts';
import { LABEL_COMMAND_MAX } from '../../core/wire/constraints.ts';
import type { JobLabel } from '../../core/wire/control-request.ts';
import { peekArguments } from '../../core/wire/command.ts';
import type { DaemonLink } from '../../system/control-client.ts';
import { readUser } from '../../system/user.ts';
import { createDshd, type Dshd, type Reservation } from './daemon-connection.ts';
import type { NodeLoad } from '../recipes/build-throttle.ts';
import type { JobRequest } from '../request.ts';
import { createTunnelKeeper } from '../transport/tunnels.ts';
import type { WaitingNotice } from './pending-notice.ts';

export type Place = NodePlace | HerePlace | { readonly kind: 'refused'; readonly reason: string };

interface Chosen {
  readonly node: string;
  readonly reservation: Reservation;
  /** For `-vv`: lines that say why. */
  readonly explanation?: readonly string[];
  /** What the user should know once. */
  readonly notice?: string;
}

export interface NodePlace extends Chosen {
  readonly kind: 'node';
  readonly destination: string;
  readonly nice?: number | undefined;
  readonly gpus?: readonly GrantedGpu[] | undefined;
  /** It is this node. Only the runner can take GPUs, but it needs no remote shell here. */
  readonly isHere: boolean;
}

/** The client runs the command itself. */
interface HerePlace extends Chosen {
  readonly kind: 'here';
}

export interface Placer {
  /**
   * @param excluded nodes that the request excludes, and nodes already tried.
   * @param isOnlyHere no other node has the command's directories.
   */
  place(
    request: JobRequest,
    excluded: ReadonlySet<string>,
    isOnlyHere: boolean,
    waiting: WaitingNotice | undefined,
  ): Promise<Place>;
  /** This node, and the others that take commands. */
  listNodes(request: JobRequest, excluded?: readonly string[]): Promise<readonly NodeLoad[]>;
  findOwnName(request: JobRequest): Promise<string>;
  close(): void;
}

const noReservation: Reservation = { started() {}, ended() {}, unreachable() {} };

/** @param environment the agent's, for a new ssh. */
export function createPlacer(environment: NodeJS.ProcessEnv): Placer {
  const keepTunnels = createTunnelKeeper(environment);
  const daemons = new Map<string, Dshd>();

  /**
   * Each call uses the daemon that its own variables name.
   *
   * If a client could not reach a node, the daemon avoids that node for this client for a while.
   * Another remote shell may well reach it, so each remote shell has its own connection.
   */
  function findDaemon({ remoteShell, variables }: JobRequest): Dshd {
    const { DSH_SOCKET } = variables;
    const key = [DSH_SOCKET, ...remoteShell].join('\0');
    const daemon = daemons.get(key) ?? createDshd({ DSH_SOCKET });
    daemons.set(key, daemon);
    return daemon;
  }

  return {
    async place(request, excluded, isOnlyHere, waiting) {
      const share = shareOf(request);
      const daemon = findDaemon(request);
      const label = labelOf(request);
      const question = async (link: DaemonLink) => {
        await keepTunnels(link, request);
        const own = isOnlyHere && request.only.length === 0 ? (await link.about()).node : '';
        const only = own === '' || excluded.has(own) ? request.only : [own];
        const plain = { only, exclude: [...excluded], ...share };
        if (!waiting) return link.place(plain, label);
        const wait = { ...request.wait!, waitedMs: waiting.waitedMs() };
        return link.place({ ...plain, wait }, label, ({ job, reason }) =>
          waiting.onWaiting({ ...noReservation, ended: () => link.ended(job) }, reason),
        );
      };
      let answer = await daemon.ask(question);
      // A request that waits survives a restart of the daemon.
      if (!answer.link && waiting && waiting.waitedMs() > 0) {
        answer = await daemon.askUntilBack(question, waiting.isOver);
      }
      if (!answer.link) return placeAlone(request, answer.reason);
      const { link, reply } = answer;
      if (reply.op === 'refused') return { kind: 'refused', reason: reply.reason };
      const { job, node, destination, gpus, here, nice } = reply;
      const chosen = {
        node,
        reservation: daemon.reserve(link, job, { node, ...share, label }),
        explanation: request.verbosity < 2 ? [] : await explain(link, job),
      };
      if (here && !gpus) return { kind: 'here', ...chosen };
      return { kind: 'node', destination, gpus, nice, isHere: here, ...chosen };
    },
    async listNodes(request, excluded = []) {
      const found = await findDaemon(request).ask(async (link) => {
        await keepTunnels(link, request);
        return link.nodes();
      });
      if (!found.link) return [{ cpus: availableParallelism(), load: loadavg()[0]! }];
      return found.reply.filter(
        ({ name, state, self }) => self || (state === 'ok' && !excluded.includes(name)),
      );
    },
    async findOwnName(request) {
      const found = await findDaemon(request).ask((link) => link.about());
      return found.link ? found.reply.node : hostname();
    },
    close() {
      for (const daemon of daemons.values()) daemon.close();
    },
  };
}

/** How the job appears to other users, with as much of the command as DSH_SHOW allows. */
function labelOf({ command, variables, callerPid, detached }: JobRequest): JobLabel {
  const show = variables['DSH_SHOW'] || 'command';
  // An unknown value hides the whole command, so that a typo reveals nothing.
  const wordsMax = show === 'command' ? Infinity : show === 'program' ? 1 : 0;
  const words = peekArguments(command, LABEL_COMMAND_MAX).slice(0, wordsMax);
  const shown = words.map((word) => Buffer.from(word).toString()).join(' ');
  return {
    user: (userName ??= readUser().name),
    command: shown.slice(0, LABEL_COMMAND_MAX),
    ...(callerPid > 0 && { callerPid }),
    ...(detached !== undefined && { detached }),
  };
}

let userName: string | undefined;

/**
 * Without a daemon only our own name has a meaning. If the user asked for certain nodes, running
 * here would be wrong.
 */
function placeAlone(request: JobRequest, reason: string): Place {
  const { requireCluster, wait, only } = request;
  if (requireCluster || wait) return { kind: 'refused', reason };
  if (only.length > 0) return { kind: 'refused', reason: `${reason}, so no node can be chosen` };
  const notice = `${reason}; running here (dshctl doctor says why)`;
  return { kind: 'here', node: hostname(), reservation: noReservation, notice };
}

/** The command runs without an explanation if the daemon has none. */
async function explain(link: DaemonLink, job: number): Promise<readonly string[]> {
  const reply = await link.explain(job).catch(() => undefined);
  if (reply?.op !== 'explained') return [];
  // Only `dsh -vv` needs the table library, so it must not slow down the agent's start.
  // A rebuild may have removed the chunk, which must not fail a command that already has its node.
  const table = await import('../../core/placement/decision-table.ts').catch(() => undefined);
  return table?.explainChoice(reply.decision) ?? ['cannot explain the choice; reinstall dsh'];
}
