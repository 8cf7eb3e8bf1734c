/** Keeps a node's shell from one request to the next, which saves its start and a round trip. */
import type { FilteredLogin } from '../../ssh/filtered-login.ts';
import { NodeError, type ShellSession, startShellSession } from './shell-session.ts';

/**
 * How long an unused shell stays. It is a running command to the agent and to the node, and the start of
 * another one is nothing beside a longer pause.
 */
const IDLE_MS = 10_000;

const idleShells = new Map<
  string,
  { readonly shell: ShellSession; readonly timer: NodeJS.Timeout }
>();

/**
 * Calls `use` with a shell, in which it must enter a workspace. If an earlier shell turns out to be
 * lost, `use` is called again with a new one.
 *
 * @param umask This process's, which a shell inherits.
 */
export async function withShell<Value>(
  login: FilteredLogin,
  umask: number,
  use: (shell: ShellSession) => Promise<Value>,
): Promise<Value> {
  const key = JSON.stringify([login.env, umask]);
  const idle = takeIdle(key);
  const countBefore = idle?.countResponses();
  try {
    return await useAndKeep(key, idle ?? (await startShellSession(login)), use);
  } catch (error) {
    const isLost = idle && error instanceof NodeError && idle.countResponses() === countBefore;
    if (!isLost) throw error;
    return await useAndKeep(key, await startShellSession(login), use);
  }
}

async function useAndKeep<Value>(
  key: string,
  shell: ShellSession,
  use: (shell: ShellSession) => Promise<Value>,
): Promise<Value> {
  using owner = new DisposableStack();
  owner.use(shell);
  const value = await use(shell);
  if (!shell.isReusable()) return value;

  owner.move();
  shell.run('leave_workspace').catch(() => {});
  const timer = setTimeout(() => takeIdle(key)?.[Symbol.dispose](), IDLE_MS).unref();
  idleShells.set(key, { shell, timer });
  return value;
}

function takeIdle(key: string): ShellSession | undefined {
  const { shell, timer } = idleShells.get(key) ?? {};
  idleShells.delete(key);
  clearTimeout(timer);
  return shell;
}
