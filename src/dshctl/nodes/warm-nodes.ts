/** Asks the user's agent which nodes are warm, without starting an agent. */
import { connect } from 'node:net';
import { resolve as resolvePath } from 'node:path';
import { PROTOCOL_VERSION, AGENT_SOCKET_NAME } from '../../core/wire/frame.ts';
import { createFrameSplitter, encodeFrame } from '../../core/wire/frame-codec.ts';
import { privatePaths, findPrivateDirectory } from '../../installation/private-directory.ts';

/** The time limit for the query, because a stopped agent must not block `dshctl status`. */
const TIMEOUT_MS = 2000;

/**
 * Returns the names of the remote nodes that are warm for this user: none if no agent is running.
 * Returns undefined if the agent does not respond. Never rejects.
 */
export async function queryWarmNodes(path = findAgentSocket()): Promise<string[] | undefined> {
  if (path === undefined) return [];
  return new Promise((resolve) => {
    const names: string[] = [];
    const splitter = createFrameSplitter();
    const socket = connect(path);
    const finish = (result: string[] | undefined): void => {
      resolve(result);
      socket.destroy();
    };

    socket.write(encodeFrame(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 }));
    socket.write(encodeFrame(0, { type: 'list-warm' }));
    socket.on('data', (chunk: Buffer) => {
      for (const { frame } of splitter.push(chunk)) {
        if (frame.type === 'warm') names.push(frame.node);
        else if (frame.type === 'failed') finish(undefined);
      }
    });
    socket.on('end', () => finish(names)).on('error', () => finish([]));
    socket.setTimeout(TIMEOUT_MS, () => finish(undefined));
  });
}

/** Returns the socket that `dsh` would use, as in `native/client/agent/agent-socket.c`. */
function findAgentSocket(): string | undefined {
  const { DSH_AGENT, XDG_RUNTIME_DIR = '' } = process.env;
  if (DSH_AGENT) return resolvePath(DSH_AGENT);
  const hasRuntimeDirectory =
    XDG_RUNTIME_DIR.startsWith('/') && findPrivateDirectory(XDG_RUNTIME_DIR) !== undefined;
  const directory = hasRuntimeDirectory ? privatePaths.runtime() : privatePaths.temporary();
  return findPrivateDirectory(directory) ? `${directory}/${AGENT_SOCKET_NAME}` : undefined;
}
