/** Keeps a node's shell from one request to the next, which saves its start and a round trip. */
import type { FilteredLogin } from '../../ssh/filtered-login.ts';
import { NodeError, type ShellSession, startShellSession } from './shell-session.ts';

interface PooledShell {
  readonly shell: ShellSession;
  readonly expiryMs: number;
}

interface IdleShell extends PooledShell {
  /** The number of scripts that it has been sent. */
  readonly scriptCount: number;
  readonly timer: NodeJS.Timeout;
}

/**
 * How long after its start a shell gets further requests. It misses any change to the node's
 * profile, and is a running command to the agent.
 */
const LIFETIME_MS = 10_000;

const idleShells = new Map<string, IdleShell>();

/**
 * Calls `use` with a shell, in which it must enter a workspace. If an earlier shell exits at its first
 * script, `use` is called again with a new one.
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
  if (idle) {
    try {
      return await useAndKeep(key, idle, use);
    } catch (error) {
      const hasResponded = idle.shell.countResponses() > idle.scriptCount;
      if (!(error instanceof NodeError) || hasResponded) throw error;
    }
  }
  const shell = await startShellSession(login);
  return await useAndKeep(key, { shell, expiryMs: performance.now() + LIFETIME_MS }, use);
}

async function useAndKeep<Value>(
  key: string,
  { shell, expiryMs }: PooledShell,
  use: (shell: ShellSession) => Promise<Value>,
): Promise<Value> {
  using owner = new DisposableStack();
  owner.use(shell);
  const value = await use(shell);
  const remainingMs = expiryMs - performance.now();
  if (remainingMs <= 0 || !shell.isReusable()) return value;

  owner.move();
  shell.run('leave_workspace').catch(() => {});
  const timer = setTimeout(() => takeIdle(key)?.shell[Symbol.dispose](), remainingMs).unref();
  idleShells.set(key, { shell, expiryMs, scriptCount: shell.countResponses() + 1, timer });
  return value;
}

function takeIdle(key: string): IdleShell | undefined {
  const idle = idleShells.get(key);
  idleShells.delete(key);
  clearTimeout(idle?.timer);
  return idle;
}
