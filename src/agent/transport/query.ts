/** Runs short commands of the agent's own on a node. */
import { commandFields, type LaunchParameters } from '../../core/wire/command.ts';
import { encodeFields } from '../../core/wire/field-list.ts';
import type { Channel } from './channel.ts';
import { SHORT_LEASE_MS } from './leases.ts';

/** The fields of every query. A background process, such as a profile's, must neither delay nor outlive it. */
const defaults = { directory: '/', leftoverWaitMs: 0, graceMs: 1000 };

/** The `nullDevices` of a query that needs only its stdout: stdin and stderr. */
export const STDOUT_ONLY = 0b101;

/** Runs a command with little output in the node's own `/`. Rejects if the connection is lost. */
export function runQuery(
  channel: Channel,
  fields: LaunchParameters,
  encoding: BufferEncoding = 'utf8',
): Promise<{ readonly isSuccess: boolean; readonly output: string }> {
  const command = encodeFields(commandFields, { ...defaults, ...fields });
  return new Promise((resolve, reject) => {
    let output = '';
    const onLost = (): void => reject(new Error('the connection was lost'));
    const job = channel.start(command, SHORT_LEASE_MS, {
      onFrame(frame) {
        if (frame.type === 'data') output += Buffer.from(frame.bytes).toString(encoding);
        if (frame.type === 'exited') {
          resolve({ isSuccess: frame.status === 0, output });
        } else if (frame.type === 'failed' || frame.type === 'timed-out') {
          resolve({ isSuccess: false, output });
        } else if (frame.type === 'signaled' || frame.type === 'lost') {
          onLost();
        }
      },
      onLost,
    });
    if (!job) onLost();
  });
}
