/** Parses a client's REQUEST frame, including the fields that only the agent interprets. */
import type { Socket } from 'node:net';
import { basename, resolve } from 'node:path';
import { applyLocalRules, type Locality } from '../core/locality/local-rules.ts';
import type { Result } from '../core/result.ts';
import { deriveDependencyListing } from '../core/text/compiler-command.ts';
import { withoutJobserver } from '../core/text/make-flags.ts';
import { parseSizeBytes } from '../core/text/quantity.ts';
import { splitArguments } from '../core/text/shell-command.ts';
import {
  appendLaunchParameters,
  decodeCommandFields,
  parseEnvironment,
  peekArguments,
  readCommandText,
} from '../core/wire/command.ts';
import {
  decodeRequest,
  type Request,
  requestVariablePrefixes,
  requestVariables,
} from '../core/wire/request.ts';
import { type LocalhostOption, parseLocalhost } from './localhost-option.ts';

/** How much of a command is searched for a compiler. */
const COMMAND_BYTES_MAX = 16_384;

/** A client's request to run a command. */
export interface JobRequest
  extends Omit<Request, 'remoteShell' | 'remoteShellEnvironment' | 'localhostLists'> {
  /** The connection on which the request has arrived. */
  readonly clientSocket?: Socket | undefined;
  readonly locality: Locality;
  /** The absolute paths from `--node-dir` and DSH_NODE_DIRS. */
  readonly nodeDirectories: readonly string[];
  /** The absolute paths from `--node-dir` alone. */
  readonly explicitNodeDirectories: readonly string[];
  /** The paths from `--allow` and DSH_ALLOW. Each starts with `/` or `~`. */
  readonly allowedPaths: readonly string[];
  readonly localhost: LocalhostOption;
  /** The limit of the node's disk cache, from DSH_CACHE_SIZE. */
  readonly cacheSizeBytes?: number | undefined;
  /** The remote shell program and its arguments. */
  readonly remoteShell: readonly string[];
  /**
   * The caller's environment variables that the agent needs, parsed from the request's
   * `remoteShellEnvironment`. These are DSH_SOCKET, DSH_SHOW, and the variables for the remote shell,
   * such as PATH and the ssh-agent socket. The command's own environment is part of `command`.
   */
  readonly environment: NodeJS.ProcessEnv;
  /**
   * The command line that lists a compilation's input files (`findDependencyListing`). It starts
   * with the compiler.
   */
  readonly dependencyListing?: readonly string[] | undefined;
}

/**
 * Decodes and validates the payload of a REQUEST frame. The result points into `fields` without
 * copying, and every attempt to run the command reads those bytes again. So pass a buffer that
 * nothing will overwrite.
 */
export function parseRequest(fields: Uint8Array, clientSocket?: Socket): Result<JobRequest> {
  const request = decodeRequest(fields);
  if (!request.ok) return { ok: false, reason: `malformed request: ${request.reason}` };

  const { remoteShellEnvironment, remoteShell, localhostLists, localhostVariable } = request.value;
  const inheritedLists = localhostVariable ? [localhostVariable] : [];
  const localhost = parseLocalhost([...inheritedLists, ...localhostLists], request.value.directory);
  if (!localhost.ok) return localhost;
  const cacheSize = parseCacheSize(request.value.cacheSizeVariable);
  if (!cacheSize.ok) return cacheSize;
  const argv = parseRemoteShell(remoteShell);
  if (!argv.ok) return argv;

  const locality = applyLocalRules(request.value);
  return {
    ok: true,
    // As in `decodeRequest`, a copy would be slow.
    value: Object.assign(request.value, {
      command: overrideMakeFlags(request.value.command),
      clientSocket,
      locality,
      dependencyListing: findDependencyListing(request.value),
      isRecipe: request.value.isRecipe || request.value.isWarmUp,
      isLocalOnly: request.value.isLocalOnly || locality.recipeReason !== undefined,
      nodeDirectories: listNodeDirectories(request.value),
      explicitNodeDirectories: resolvePaths(request.value, request.value.nodeDirectories),
      allowedPaths: listAllowedPaths(request.value),
      remoteShell: argv.value,
      environment: parseEnvironment(remoteShellEnvironment),
      localhost: localhost.value,
      cacheSizeBytes: cacheSize.value,
    }),
  };
}

function parseCacheSize(text: string): Result<number | undefined> {
  if (text === '') return { ok: true, value: undefined };
  const bytes = parseSizeBytes(text);
  return bytes === undefined
    ? { ok: false, reason: 'DSH_CACHE_SIZE: expected a size such as 200G, or 0' }
    : { ok: true, value: bytes };
}

function parseRemoteShell(remoteShell: string): Result<readonly string[]> {
  const argv = splitArguments(remoteShell);
  if (!argv.ok) return { ok: false, reason: `-e ${remoteShell}: ${argv.reason}` };
  if (basename(argv.value[0]!) === 'rsh') {
    return { ok: false, reason: '-e rsh: dsh needs ssh; dsh-classic runs a command over rsh' };
  }
  return argv;
}

/** Hides make's jobserver from a remote command. Most commands have none, and stay undecoded. */
function overrideMakeFlags(command: Uint8Array): Uint8Array {
  const bytes = Buffer.from(command.buffer, command.byteOffset, command.byteLength);
  if (!bytes.includes('--jobserver-') && !bytes.includes('--sync-mutex')) return command;
  const fields = decodeCommandFields(bytes);
  // The entries are views of `bytes`, and Latin-1 preserves those that are not UTF-8.
  const environmentOverrides = (fields.ok ? fields.value.environment : [])
    .flatMap((entry) => withoutJobserver((entry as Buffer).toString('latin1')) ?? [])
    .map((entry) => Buffer.from(entry, 'latin1'));
  return appendLaunchParameters(command, { environmentOverrides });
}

/**
 * Returns the arguments of a command that only lists this one's input files, if this one compiles.
 */
function findDependencyListing({ command }: Request): string[] | undefined {
  const argv = peekArguments(command, COMMAND_BYTES_MAX);
  return deriveDependencyListing(argv.map((argument) => Buffer.from(argument).toString()));
}

function listNodeDirectories(request: Request): string[] {
  const inherited = request.nodeDirectoriesVariable.split(':').filter((path) => path[0] === '/');
  return resolvePaths(request, [...request.nodeDirectories, ...inherited]);
}

function resolvePaths(request: Request, paths: readonly string[]): string[] {
  return paths.map((path) =>
    resolve('/', request.directory || readCommandText(request.command).directory, path),
  );
}

/**
 * Returns the paths from `--allow` and DSH_ALLOW. A relative path starts at the working directory
 * as the user knows it, with its symbolic links.
 */
function listAllowedPaths({ allowedPaths, allowVariable, command }: Request): string[] {
  const isRooted = (path: string): boolean => /^[/~]/.test(path);
  return [...allowedPaths, ...allowVariable.split(':').filter(isRooted)].map((path) =>
    isRooted(path) ? path : `${readCommandText(command).directory}/${path}`,
  );
}

/**
 * Returns `environment` without the variables that clients send with every request
 * (`JobRequest.environment`). The agent inherits some of these variables from the first client,
 * which starts the agent (`native/client/agent/start-agent.c`). That client's values must not leak
 * into other clients' requests.
 */
export function withoutRequestVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(environment).filter(
      ([name]) =>
        !requestVariables.includes(name) &&
        !requestVariablePrefixes.some((each) => name.startsWith(each)),
    ),
  );
}
