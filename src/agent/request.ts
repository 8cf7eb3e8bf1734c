/** Parses a client's REQUEST frame, including the fields that only the agent interprets. */
import { basename, resolve } from 'node:path';
import type { Result } from '../core/result.ts';
import { splitArguments } from '../core/text/shell-command.ts';
import { decodeRequest, type Request } from '../core/wire/request.ts';
import { type LocalhostOption, parseLocalhost } from './sockets/localhost-option.ts';

/** A client's request to run a command. */
export interface JobRequest
  extends Omit<Request, 'remoteShell' | 'remoteShellEnvironment' | 'localhostLists'> {
  readonly localhost: LocalhostOption;
  /** The remote shell program and its arguments. */
  readonly remoteShell: readonly string[];
  /**
   * The caller's environment variables that the agent needs, parsed from the request's
   * `remoteShellEnvironment`. These are DSH_SOCKET, DSH_SHOW, and the variables for the remote shell,
   * such as PATH and the ssh-agent socket. The command's own environment is part of `command`.
   *
   * @see `put_remote_shell_environment` in native/client/request/request.c
   */
  readonly environment: NodeJS.ProcessEnv;
  /** The agent itself has made this request (`recipes/warm-up.ts`). */
  readonly isWarmUp?: true;
  /** The absolute paths of files that the command is expected to read. */
  readonly likelyPaths?: readonly string[];
}

/**
 * Decodes and validates the payload of a REQUEST frame. The result points into `fields` without
 * copying, and every attempt to run the command reads those bytes again. So pass a buffer that
 * nothing will overwrite.
 */
export function parseRequest(fields: Uint8Array): Result<JobRequest> {
  const request = decodeRequest(fields);
  if (!request.ok) return { ok: false, reason: `malformed request: ${request.reason}` };
  const { remoteShellEnvironment, remoteShell, localhostLists, ...others } = request.value;
  const localhost = parseLocalhost(localhostLists, others.directory);
  if (!localhost.ok) return localhost;
  const argv = splitArguments(remoteShell);
  if (!argv.ok) return { ok: false, reason: `-e ${remoteShell}: ${argv.reason}` };
  if (basename(argv.value[0]!) === 'rsh') {
    return { ok: false, reason: '-e rsh: dsh needs ssh; dsh-classic runs a command over rsh' };
  }
  const environment: NodeJS.ProcessEnv = {};
  for (const entry of remoteShellEnvironment) {
    const separator = entry.indexOf('=');
    environment[entry.slice(0, separator)] = entry.slice(separator + 1);
  }
  // The client only prefixes relative paths, so they may still contain `.`, `..` or a final slash.
  const nodeDirectories = others.nodeDirectories.map((path) => resolve('/', path));
  return {
    ok: true,
    value: {
      ...others,
      nodeDirectories,
      remoteShell: argv.value,
      environment,
      localhost: localhost.value,
    },
  };
}

const requestVariablePattern =
  /^(?:(?:SSH_|KRB5|AWS_).*|DISPLAY|XAUTHORITY|PATH|XDG_RUNTIME_DIR|SLURM_CONF|DSH_EXEC|DSH_SHOW|DSH_SOCKET)$/;

/**
 * Returns `environment` without the variables that clients send with every request
 * (`JobRequest.environment`). The agent inherits some of these variables from the first client,
 * which starts the agent (`native/client/agent/start-agent.c`). That client's values must not leak
 * into other clients' requests.
 */
export function withoutRequestVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(environment).filter(([name]) => !requestVariablePattern.test(name)),
  );
}
