/**
 * Warms distant nodes up in the background, while a build's commands run locally. A warm-up is an
 * ordinary command without a client. It starts an empty shell, for which the agent logs in and mounts.
 */
import { commandFields, decodeCommandFields } from '../../core/wire/command.ts';
import { encodeFields } from '../../core/wire/field-list.ts';
import { type Frame, isFinalFrame } from '../../core/wire/frame.ts';
import type { WarmNodes } from '../placement/warm-nodes.ts';
import type { JobRequest } from '../request.ts';

/** The agent's warm-ups. */
export interface WarmUps {
  /**
   * Starts warming up some of the nodes for commands like this one.
   *
   * @param demand How many nodes the builds could keep busy.
   */
  start(nodes: readonly string[], request: JobRequest, demand: number): void;
}

/** Starts a command, and passes the frames that a client would get to `onFrame`. */
type StartCommand = (request: JobRequest, onFrame: (frame: Frame) => void) => void;

const TIMEOUT_MS = 120_000;
/**
 * The most warm-ups that run at once. They share the local node's link, so more of them would only
 * delay the first.
 */
const CONCURRENT_MAX = 8;
/** How long a node is left alone after a warm-up that could not start. */
const RETRY_AFTER_MS = 10_000;

/**
 * Creates the manager.
 *
 * @param onWarm Called when a node has warmed up.
 */
export function createWarmUps(
  warmNodes: WarmNodes,
  startCommand: StartCommand,
  onWarm: () => void,
): WarmUps {
  const running = new Set<string>();
  const failed = new Set<string>();

  async function warmUp(node: string, request: JobRequest): Promise<void> {
    const warmUpRequest = createRequest(request, node);
    running.add(node);
    const outcome = await new Promise<Frame>((onOutcome) =>
      startCommand(warmUpRequest, (frame) => {
        if (isFinalFrame(frame)) onOutcome(frame);
      }),
    );
    running.delete(node);

    if (outcome.type !== 'lost' && warmNodes.list().includes(node)) {
      onWarm();
    } else {
      failed.add(node);
      setTimeout(() => failed.delete(node), RETRY_AFTER_MS).unref();
    }
  }

  return {
    start(nodes, request, demand) {
      const neededCount = demand - warmNodes.list().length;
      const startCount = Math.max(0, Math.min(neededCount, CONCURRENT_MAX) - running.size);
      const chosen = nodes
        .filter((node) => !running.has(node) && !failed.has(node))
        .slice(0, startCount);
      for (const node of chosen) warmUp(node, request).catch(() => {});
    },
  };
}

function createRequest(request: JobRequest, node: string): JobRequest {
  const fields = decodeCommandFields(request.command);
  if (!fields.ok) throw new Error(fields.reason);
  const { directory, umask, nice, limits } = fields.value;
  // A preloaded library could have any effect.
  const environment = fields.value.environment.filter(
    (each) => !Buffer.from(each).toString().startsWith('LD_PRELOAD='),
  );
  const command = encodeFields(commandFields, {
    arguments: ['/bin/sh', '-c', ':'],
    environment,
    directory,
    umask,
    nice,
    limits,
    nullDevices: 0b111, // stdin, stdout and stderr
    timeoutMs: TIMEOUT_MS,
  });

  // With the other settings of the build's command, the warm-up gets the same mount namespace.
  return {
    ...request,
    only: [node],
    dependencyListing: undefined,
    stdinPath: undefined,
    stdinCopy: undefined,
    redirected: 0,
    outputFiles: [],
    command,
    clientPid: 0,
    // Notices are shown once per session, and must not be wasted on a command that nobody sees.
    session: 0,
    verbosity: 0,
    allowsLocalFallback: false,
    isWarmUp: true,
  };
}
