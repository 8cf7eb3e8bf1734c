/**
 * Manages one login to the node of a handed-over job, for requests (`../node/serve.ts`) and for
 * rsync.
 */
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { installationRoot } from '../../installation/installation.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { readTail } from '../../os/streams/tail.ts';
import type { RsyncPeer } from '../../project/rsync.ts';
import { readListingLimitBytes } from '../../project/size-limit.ts';
import { FILTER_SCRIPT, type FilteredLogin, openFilteredLogin } from '../../ssh/filtered-login.ts';
import { failureReason, type Host } from '../../ssh/remote-command.ts';
import { dshctlCommand } from '../../ssh/remote-dshctl.ts';
import { withSharedConnections } from '../../ssh/shared-connections.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import type { Handlers } from '../node/serve.ts';

/** An open session. */
export interface HandoverSession {
  readonly node: string;
  readonly peer: RsyncPeer;
  /** The function that prints a notice. Absent with `-q`. */
  readonly notify: ((message: string) => void) | undefined;
  /** Sends a request, and throws a one-line error if it fails. Only one may be outstanding. */
  call<Op extends keyof Handlers>(
    op: Op,
    ...args: Parameters<Handlers[Op]>
  ): Promise<Awaited<ReturnType<Handlers[Op]>>>;
}

/** The node of a session, and the ssh-compatible command that reaches it. */
export interface SessionTarget {
  readonly host: Host;
  readonly remoteShell: string;
}

interface Server extends Pick<HandoverSession, 'call'> {
  close(): Promise<void>;
}

const LOGIN_TIMEOUT_MS = 60_000;

/** Calls `use` with a session. When that ends, however it does, the node discards unconfirmed work. */
export function withSession<Value>(
  { host, remoteShell }: SessionTarget,
  notify: HandoverSession['notify'],
  use: (session: HandoverSession) => Promise<Value>,
): Promise<Value> {
  const argv = splitRemoteShellCommand(remoteShell);
  return withSharedConnections({ argv, timeoutMs: LOGIN_TIMEOUT_MS }, async (shell) => {
    const login = await openFilteredLogin(host, shell);
    const { call, close } = await startServer(login);
    const onProgress = (text: string) => notify?.(`${host.name}: copied ${text}`);
    const peer = isatty(2) ? { ...login, onProgress } : login;
    return use({ node: host.name, peer, notify, call }).finally(close);
  });
}

async function startServer({ host, env }: FilteredLogin): Promise<Server> {
  const dshctl = host.isLocal
    ? quoteForShell(`${installationRoot()}/bin/dshctl`)
    : dshctlCommand(host.name, []);
  const limitBytes = readListingLimitBytes();
  const argv = ['sh', '-c', FILTER_SCRIPT, 'sh', 'node', dshctl, '__handover'];
  const server = await startProcess(argv, { env });
  const exited = once(server, 'exit');
  const stderr = readTail(server.stderr!);
  const responses = splitLines(server.stdout!, host, limitBytes);

  return {
    async call(op, ...args) {
      server.stdin!.write(`${JSON.stringify({ op, args })}\n`);
      const { value: line } = await responses.next();
      if (line) return JSON.parse(line).value;
      const [status] = await exited;
      throw new Error(`${host.name}: ${explainExit(status, await stderr)}`);
    },
    async close() {
      server.stdin!.end();
      await exited;
    },
  };
}

/** Yields the lines of a node's responses. Throws at one that would take too much memory. */
async function* splitLines(
  output: Readable,
  host: Host,
  limitBytes: number,
): AsyncGenerator<string> {
  const splitter = createLineSplitter(limitBytes);
  for await (const chunk of output) {
    yield* splitter.push(chunk);
    if (splitter.error) {
      throw new Error(
        `${host.name} has sent ${splitter.error}; to accept that, raise DSH_SNAPSHOT_LIMIT`,
      );
    }
  }
}

function explainExit(status: number | null, stderr: string): string {
  const reason = failureReason({ stdout: '', stderr: stderr || 'connection lost', status: 1 });
  // An old dshctl lacks the subcommand. But shells use this status too, so the reason is kept.
  const mayBeOutdated = status === dshctlStatuses.usage;
  return mayBeOutdated ? `${reason}; if its dsh is outdated, run dshctl up` : reason;
}
