/** A connection with dshd that is opened again when dshd was restarted, and the reservations made through it. */
import { lstatSync } from 'node:fs';
import { constants } from 'node:os';
import type { EndFrame } from '../../core/wire/frame.ts';
import {
  connectDaemon,
  type DaemonLink,
  daemonSocketPath,
  type PlaceReply,
  type RunningJob,
} from '../../system/control-client.ts';

export interface Dshd extends DshdLinks {
  /** For a job that dshd has placed. If dshd is restarted, the new one is told of the job. */
  reserve(link: DaemonLink, job: number, terms: Terms): Reservation;
}

interface DshdLinks {
  ask<Reply>(question: Question<Reply>): Promise<Found<Reply>>;
  /** Asks the daemon that follows the one that has just ended, unless `isOver` before that. */
  askUntilBack(question: Question<PlaceReply>, isOver: () => boolean): Promise<Found<PlaceReply>>;
  close(): void;
}

type Question<Reply> = (link: DaemonLink) => Promise<Reply>;

type Found<Reply> =
  | { readonly link: DaemonLink; readonly reply: Reply }
  | { readonly link: undefined; readonly reason: string };

/** A place for a command on its node. The first `ended` or `unreachable` gives it back. */
export interface Reservation {
  /** @param pid of the command, if it runs on another node. */
  started(pid?: number): void;
  ended(outcome?: string): void;
  unreachable(): void;
}

/** What a new daemon must know of the command, besides its process and how long it has run. */
type Terms = Omit<RunningJob, 'runMs' | 'pid'>;

interface Reserved {
  readonly terms: Terms;
  readonly sinceMs: number;
  link: DaemonLink;
  job: number;
  pid: number | undefined;
}

/** Within a minute, an upgrade or a reboot of the daemon is over. */
const RESTART_PAUSE_MS = 500;
const RESTART_TRIES = 120;

/** @param environment of the calls; its variables say where to look for the socket. */
export function createDshd(
  environment: NodeJS.ProcessEnv,
  paths: readonly string[] = daemonSocketPath(environment),
): Dshd {
  const reserved = new Set<Reserved>();
  const links = createLinks(environment, paths, (link) => {
    for (const each of reserved) if (each.link === link) void resume(each);
  });

  async function resume(each: Reserved): Promise<void> {
    const { terms, sinceMs } = each;
    const found = await links.askUntilBack(
      (link) => link.resume({ ...terms, runMs: Date.now() - sinceMs, pid: each.pid }),
      () => !reserved.has(each),
    );
    if (!found.link || found.reply.op !== 'placed') return;
    each.link = found.link;
    each.job = found.reply.job;
    // The command may have ended before the answer came.
    if (!reserved.has(each)) each.link.ended(each.job);
  }

  return {
    ...links,
    reserve(link, job, terms) {
      const own: Reserved = { terms, sinceMs: Date.now(), link, job, pid: undefined };
      let isStartTold = false;
      reserved.add(own);
      return {
        started(pid) {
          own.pid = pid;
          if (pid === undefined) return own.link.started(own.job);
          // If the command ends within this turn, one message tells both.
          process.nextTick(() => {
            isStartTold = true;
            if (reserved.has(own)) own.link.started(own.job, pid);
          });
        },
        ended(outcome) {
          if (!reserved.delete(own)) return;
          own.link.ended(own.job, outcome, isStartTold ? undefined : own.pid);
        },
        unreachable() {
          if (reserved.delete(own)) own.link.unreachable(own.job);
        },
      };
    },
  };
}

/** Keeps one connection to the daemon, and opens a new one when that is gone. */
function createLinks(
  environment: NodeJS.ProcessEnv,
  paths: readonly string[],
  onClose: (link: DaemonLink) => void,
): DshdLinks {
  const links = new Set<DaemonLink>();
  let connecting: Promise<DaemonLink | undefined> | undefined;
  let firstSocket: number | undefined;
  let isClosed = false;

  function connect(): Promise<DaemonLink | undefined> {
    firstSocket = readInode(paths[0]!);
    const attempt = connectDaemon(paths, environment).then((link) => {
      const forget = (): void => {
        if (connecting === attempt) connecting = undefined;
      };
      if (link) links.add(link);
      else forget();
      link?.onClose(() => {
        links.delete(link);
        forget();
        onClose(link);
      });
      return link;
    });
    return attempt;
  }

  async function ask<Reply>(question: Question<Reply>): Promise<Found<Reply>> {
    let reason = '';
    // A cluster that `dshctl up` has made since then takes precedence. The old connection stays open,
    // because its jobs still run.
    if (paths.length > 1 && readInode(paths[0]!) !== firstSocket) connecting = undefined;
    // A broken connection may only mean that the daemon was restarted, so a second attempt follows.
    for (let attempts = 0; attempts < 2; attempts += 1) {
      connecting ??= connect();
      const attempt = connecting;
      const link = await attempt;
      if (!link) return { link: undefined, reason: `no dshd answers at ${paths.join(' or ')}` };
      try {
        return { link, reply: await question(link) };
      } catch (error) {
        reason = (error as Error).message;
        if (connecting === attempt) break;
      }
    }
    return { link: undefined, reason };
  }

  return {
    ask,
    async askUntilBack(question, isOver) {
      let found: Found<PlaceReply> = { link: undefined, reason: '' };
      const isUseless = (): boolean => isClosed || isOver();
      for (let tries = 0; !found.link && tries < RESTART_TRIES && !isUseless(); tries += 1) {
        await new Promise((resolve) => setTimeout(resolve, RESTART_PAUSE_MS));
        if (!isUseless()) found = await ask(question);
      }
      return found;
    },
    close() {
      isClosed = true;
      for (const link of links) link.close();
      void connecting?.then((link) => link?.close());
    },
  };
}

function readInode(path: string): number | undefined {
  try {
    return lstatSync(path).ino;
  } catch {
    return undefined;
  }
}

/** How a command ended, in one or two words, as dshd shows it. */
export function describeEnd(frame: EndFrame): string {
  switch (frame.type) {
    case 'exited':
      return String(frame.status);
    case 'signalled':
      return signalNames.get(frame.signal) ?? `signal ${frame.signal}`;
    case 'failed':
      return 'not started';
    case 'timed-out':
      return 'timed out';
    case 'lost':
      return 'lost';
  }
}

const signalNames = new Map(
  // Some signals have two names; the first one is the usual one.
  Object.entries(constants.signals)
    .toReversed()
    .map(([name, number]) => [number, name]),
);
