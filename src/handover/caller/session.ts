/**
 * Manages one login to the node of a handed-over job, for requests (`../node/serve.ts`) and for
 * rsync.
 */
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { isatty } from 'node:tty';
import { STANDALONE_CLUSTER_ID } from '../../core/names.ts';
import { quoteForShell, suggestDshctl } from '../../core/text/shell-command.ts';
import { installationRoot } from '../../installation/installation.ts';
import { recordUsedHost } from '../../installation/used-hosts.ts';
import { runProcess, startProcess } from '../../os/processes/child-process.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { readTail } from '../../os/streams/tail.ts';
import type { RsyncPeer } from '../../project/files/rsync.ts';
import { readListingLimitBytes } from '../../project/copy/size-limit.ts';
import { FILTER_SCRIPT, type FilteredLogin, openFilteredLogin } from '../../ssh/filtered-login.ts';
import { failureReason, type Host, NOT_FOUND_STATUS } from '../../ssh/remote-command.ts';
import { dshctlCommand } from '../../ssh/remote-dshctl.ts';
import { withSharedConnections } from '../../ssh/shared-connections.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import type { Handlers } from '../node/serve.ts';
import { greeting, HANDOVER_VERSION, parseGreeting } from '../protocol.ts';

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
  /** Whether the host is no node. dsh then installs itself there as needed. */
  readonly isStandalone?: true | undefined;
  readonly identity?: string | undefined;
}

interface Server extends Pick<HandoverSession, 'call'> {
  /** Resolves with why the session cannot work, or with undefined once the node has greeted. */
  greet(): Promise<Obstacle | undefined>;
  close(): Promise<void>;
}

interface Obstacle {
  readonly message: string;
  /** Whether installing this version would remove it. */
  readonly needsInstall: boolean;
}

const LOGIN_TIMEOUT_MS = 60_000;

/** Calls `use` with a session. When that ends, however it does, the node discards unconfirmed work. */
export function withSession<Value>(
  { host, remoteShell, isStandalone }: SessionTarget,
  notify: HandoverSession['notify'],
  use: (session: HandoverSession) => Promise<Value>,
): Promise<Value> {
  const argv = splitRemoteShellCommand(remoteShell);
  return withSharedConnections({ argv, timeoutMs: LOGIN_TIMEOUT_MS }, async (shell) => {
    const login = await openFilteredLogin(host, shell);
    const { call, close } = await (isStandalone
      ? startStandaloneServer(login, argv, notify)
      : startServer(login, argv, false));
    const onProgress = (text: string) => notify?.(`${host.name}: copied ${text}`);
    const peer = isatty(2) ? { ...login, onProgress } : login;
    return use({ node: host.name, peer, notify, call }).finally(close);
  });
}

async function startStandaloneServer(
  login: FilteredLogin,
  remoteShell: readonly string[],
  notify: HandoverSession['notify'],
): Promise<Server> {
  const { name, destination } = login.host;
  await recordUsedHost({
    destination,
    remoteShell,
    node: { name, clusterId: STANDALONE_CLUSTER_ID },
  });
  const server = await startServer(login, remoteShell, true);
  if (!(await server.greet())?.needsInstall) return server;

  await server.close();
  notify?.(`${name}: installing dsh`);
  const dshctl = `${installationRoot()}/bin/dshctl`;
  const argv = [dshctl, '__install', '--', destination, ...remoteShell];
  const { status, stderr } = await runProcess(argv, {});
  if (status !== 0) throw new Error(`${name}: ${stderr.trim().replace(/^dshctl: /, '')}`);
  return startServer(login, remoteShell, true);
}

async function startServer(
  { host, env }: FilteredLogin,
  remoteShell: readonly string[],
  isStandalone: boolean,
): Promise<Server> {
  const dshctl = host.isLocal
    ? quoteForShell(`${installationRoot()}/bin/dshctl`)
    : dshctlCommand(host, [], isStandalone);
  const limitBytes = readListingLimitBytes();
  const argv = ['sh', '-c', FILTER_SCRIPT, 'sh', 'node', dshctl, '__handover'];
  const server = await startProcess(argv, { env });
  const exited = once(server, 'exit');
  const stderr = readTail(server.stderr!);
  const responses = splitLines(server.stdout!, host, limitBytes);
  const send = (value: unknown): void => void server.stdin!.write(`${JSON.stringify(value)}\n`);

  async function explainExit(): Promise<string> {
    return failureReason({ stdout: '', stderr: (await stderr) || 'connection lost', status: 1 });
  }

  async function receiveGreeting(): Promise<Obstacle | undefined> {
    const { value: line } = await responses.next();
    // A session that ends successfully, but without a greeting, has not understood this one.
    const [status] = line ? [0] : await exited;
    if (status === 0) return findMismatch(host, remoteShell, line ?? '');
    return { message: await explainExit(), needsInstall: status === NOT_FOUND_STATUS };
  }

  let greeted: Promise<Obstacle | undefined> | undefined;
  function greet(): Promise<Obstacle | undefined> {
    greeted ??= receiveGreeting();
    return greeted;
  }

  send(greeting);
  return {
    greet,
    async call(op, ...args) {
      send({ op, args });
      const obstacle = await greet();
      if (obstacle) throw new Error(`${host.name}: ${obstacle.message}`);
      const { value: line } = await responses.next();
      if (line) return JSON.parse(line).value;
      throw new Error(`${host.name}: ${await explainExit()}`);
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

/** Returns what to do about a node whose first line is not this version's greeting. */
function findMismatch(
  { name }: Host,
  remoteShell: readonly string[],
  line: string,
): Obstacle | undefined {
  const node = parseGreeting(line);
  if (node?.protocol === HANDOVER_VERSION) return undefined;
  const isNewer = node !== undefined && node.protocol > HANDOVER_VERSION;
  const message = isNewer
    ? `its dsh, ${node.dsh}, is newer than this one, ${DSH_VERSION}; install that version on this machine`
    : `its dsh is older than this one, ${DSH_VERSION}; run ${suggestDshctl('up', remoteShell, name)}`;
  return { message, needsInstall: !isNewer };
}
