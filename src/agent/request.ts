/** What a client asks for: the fields of REQUEST, with those that only the agent understands. */
import { basename } from 'node:path';
import type { Result } from '../core/result.ts';
import { splitWords } from '../core/text/shell-command.ts';
import { decodeRequest, type Request } from '../core/wire/request.ts';

export interface JobRequest extends Omit<Request, 'remoteShell' | 'shellVariables'> {
  /** The remote shell's program and its arguments. */
  readonly remoteShell: readonly string[];
  /**
   * What a remote shell needs, such as ssh's agent and PATH, where the daemon is, and what may be
   * shown (`put_shell_variables` in native/client/request/request.c).
   */
  readonly variables: NodeJS.ProcessEnv;
}

/** Copy `fields` before this call: the agent reads the request again at each attempt. */
export function readRequest(fields: Uint8Array): Result<JobRequest> {
  const request = decodeRequest(fields);
  if (!request.ok) return { ok: false, reason: `malformed request: ${request.reason}` };
  const { shellVariables, remoteShell, ...others } = request.value;
  const words = splitWords(remoteShell);
  if (!words.ok) return { ok: false, reason: `-e ${remoteShell}: ${words.reason}` };
  if (basename(words.value[0]!) === 'rsh') {
    return { ok: false, reason: '-e rsh: dsh needs ssh; dsh-classic runs a command over rsh' };
  }
  const variables: NodeJS.ProcessEnv = {};
  for (const entry of shellVariables) {
    const at = entry.indexOf('=');
    variables[entry.slice(0, at)] = entry.slice(at + 1);
  }
  return { ok: true, value: { ...others, remoteShell: words.value, variables } };
}

const callVariable =
  /^(?:(?:SSH_|KRB5|AWS_).*|DISPLAY|XAUTHORITY|PATH|XDG_RUNTIME_DIR|SLURM_CONF|DSH_EXEC|DSH_SHOW|DSH_SOCKET)$/;

/**
 * The agent keeps some variables of the call that started it (`native/client/agent/start-agent.c`). Later
 * calls must not inherit these from there.
 */
export function withoutCallVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(environment).filter(([name]) => !callVariable.test(name)),
  );
}
