/** One login to the node of a handed-over job, for requests (`../node/serve.ts`) and for rsync. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { isatty } from 'node:tty';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { installationRoot } from '../../installation/installation.ts';
import { dshctlCommand } from '../../ssh/remote-dshctl.ts';
import { failureReason, type Host, prepareLogin } from '../../ssh/remote-command.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { withSharedConnections } from '../../ssh/shared-connections.ts';
import type { Handlers } from '../node/serve.ts';
import { requireProgram } from '../../os/processes/program-search.ts';

/** An open session. Its methods throw one-line errors. */
export interface HandoverSession {
  readonly node: string;
  /** Prints a notice. Absent with `-q`. */
  readonly notify: ((message: string) => void) | undefined;
  /** Sends a request. Only one may be outstanding. */
  call<Op extends keyof Handlers>(
    op: Op,
    ...args: Parameters<Handlers[Op]>
  ): Promise<Awaited<ReturnType<Handlers[Op]>>>;
  /** Copies the named files with rsync. In `args`, a remote path starts with `node:`. */
  copy(names: readonly string[], args: readonly string[]): Promise<void>;
}

const LOGIN_TIMEOUT_MS = 60_000;
/** Runs $DSH_LOGIN, and drops what the login scripts print, which would corrupt either protocol. */
const LOGIN_SCRIPT = String.raw`shift; eval "$DSH_LOGIN \"echo; echo dsh-ready; \$*\"" |
  { while read -r line && [ "$line" != dsh-ready ]; do :; done; exec cat; }`;

/** Calls `use` with a session. When that ends, however it does, the node discards unconfirmed work. */
export function withSession<Value>(
  { host, remoteShell }: { readonly host: Host; readonly remoteShell: string },
  notify: HandoverSession['notify'],
  use: (session: HandoverSession) => Promise<Value>,
): Promise<Value> {
  const argv = splitRemoteShellCommand(remoteShell);
  return withSharedConnections({ argv, timeoutMs: LOGIN_TIMEOUT_MS }, async (shell) => {
    const login = host.isLocal ? { argv: ['sh', '-c'] } : await prepareLogin(host, shell);
    if ('status' in login) throw new Error(`${host.name}: ${failureReason(login)}`);
    const env = { ...process.env, DSH_LOGIN: login.argv.map(quoteForShell).join(' ') };
    const { call, close } = await startServer(host, env);
    const progress = notify && isatty(2) ? ['--info=progress2', '--human-readable'] : [];
    const copy: HandoverSession['copy'] = (names, args) =>
      runRsync(host, names, [...progress, ...args], env);
    return use({ node: host.name, notify, call, copy }).finally(close);
  });
}

async function startServer({ name, isLocal }: Host, env: NodeJS.ProcessEnv) {
  const dshctl = isLocal ? quoteForShell(`${installationRoot()}/bin/dshctl`) : dshctlCommand([]);
  const server = await startProcess(
    ['sh', '-c', LOGIN_SCRIPT, 'sh', 'node', dshctl, '__handover'],
    { env },
  );
  const exited = once(server, 'exit');
  const errors = text(server.stderr!);
  const responses = createInterface(server.stdout!)[Symbol.asyncIterator]();
  const call: HandoverSession['call'] = async (op, ...args) => {
    server.stdin!.write(`${JSON.stringify({ op, args })}\n`);
    const { value: line } = await responses.next();
    if (line) return JSON.parse(line).value;
    const stderr = (await errors).replace(/.*__handover.*/s, 'its dsh is outdated; run dshctl up');
    throw new Error(
      `${name}: ${failureReason({ stdout: '', stderr: stderr || 'connection lost', status: 1 })}`,
    );
  };
  return { call, close: () => server.stdin!.end() && exited };
}

/** rsync's exit status if files were deleted after they were listed. */
const VANISHED = 24;

async function runRsync(
  host: Host,
  names: readonly string[],
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (names.length === 0) return;
  const common = [
    '--times',
    '--sparse',
    '--compress',
    '--protect-args',
    '--from0',
    '--files-from=-',
  ];
  const shell = ['--blocking-io', `--rsh=sh -c '${LOGIN_SCRIPT}' sh`];
  const rsync = await startProcess([requireProgram('rsync'), ...common, ...shell, ...args], {
    env,
    stdio: ['pipe', 2, 'pipe'],
  });
  const stop = (): boolean => rsync.kill();
  process.on('SIGINT', stop).on('SIGTERM', stop).on('SIGHUP', stop);
  // Without the prefix, rsync would take a name that starts with # for a comment.
  rsync.stdin!.end(names.map((name) => `./${name}\0`).join(''));
  const [errors, [status]] = await Promise.all([text(rsync.stderr!), once(rsync, 'exit')]);
  process.off('SIGINT', stop).off('SIGTERM', stop).off('SIGHUP', stop);
  if (rsync.killed) throw new Error('interrupted');
  if (status === 0 || status === VANISHED) return;
  const cause = /^rsync: (?!.*Broken pipe).*/m.exec(errors)?.[0] ?? errors.split('\n')[0]!;
  throw new Error(`the transfer with ${host.name} failed: ${cause.trim()}`);
}
