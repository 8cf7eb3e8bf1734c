/** Builds the commands that run dshctl on other nodes, and parses their output. */
import { realpathSync } from 'node:fs';
import { STANDALONE_CLUSTER_ID, TARGET_NODE_VARIABLE } from '../core/names.ts';
import { orUndefined } from '../core/result.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { remoteProgramCommand } from '../core/text/remote-programs.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import { listDataHomes } from '../installation/data-home.ts';
import { formatJobHome, JOB_HOME_VARIABLE } from '../installation/job-home.ts';
import { findClusterId, findDestination } from '../installation/membership.ts';
import { findNativeProgram } from '../os/native-programs.ts';
import { readUser } from '../os/user.ts';

interface DshctlCall {
  readonly argv: string[];
  readonly options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv };
}

/** A host on which to run dshctl. */
export interface DshctlHost {
  /** The name that precedes the IDs of its jobs. */
  readonly node: string;
  /** The ssh destination, if it is a standalone host and not a node. */
  readonly destination?: string | undefined;
  /** The remote shell command, if it is not that of the environment. */
  readonly remoteShell?: string;
}

/** Returns the process that runs `dshctl ARGS` on a host through dsh, unseen in job lists. */
export function buildDshctlCall(
  { node, destination, remoteShell }: DshctlHost,
  args: readonly string[],
  env = process.env,
): DshctlCall {
  const isStandalone = destination !== undefined;
  const flags = isStandalone ? ['--no-mount', '-H', destination] : listNodeFlags(node);
  const host = { name: node, destination: destination ?? findDestination(node, env) };
  const command = dshctlCommand(host, args, isStandalone, env);
  const variables = {
    DSH_SHOW: 'internal',
    [TARGET_NODE_VARIABLE]: node,
    ...(remoteShell && { DSH_RSH: remoteShell }),
    // It names nodes, of which a standalone host must not learn.
    ...(isStandalone && { DSH_EXCLUDE: undefined }),
  };
  // The root directory exists on every node.
  return {
    argv: [findNativeProgram('dsh'), ...flags, '--sh', command],
    options: { cwd: '/', env: { ...env, ...variables } },
  };
}

function listNodeFlags(node: string): string[] {
  const { home } = readUser();
  const realHome = orUndefined(() => realpathSync(home)) ?? home;
  // The node records its detached jobs in its own filesystem, so nothing may be forwarded.
  return ['--localhost=node', '--node-system', '--node-dir', realHome, '-H', node];
}

/** Returns the shell command that runs `dshctl ARGS` on another host. */
export function dshctlCommand(
  { name, destination }: { readonly name: string; readonly destination: string },
  args: readonly string[],
  isStandalone = false,
  env = process.env,
): string {
  const clusterId = isStandalone ? STANDALONE_CLUSTER_ID : findClusterId(env);
  // A container that has restarted no longer knows its XDG_DATA_HOME.
  const [dataHome] = orUndefined(() => listDataHomes(destination)) ?? [];
  const variable = dataHome && `${JOB_HOME_VARIABLE}=${formatJobHome(dataHome, name)}`;
  return [
    ...(variable ? ['env', quoteForShell(variable)] : []),
    remoteProgramCommand('dshctl', clusterId, name),
    ...args.map(quoteForShell),
  ].join(' ');
}

/** The limit on a text from another host: enough for a message that ends with a command to copy. */
export const TEXT_LENGTH_MAX = 600;

/** Parses JSON from another host and sanitizes its strings. Returns undefined if it is invalid. */
export function parseRemoteJson(text: string): unknown {
  const clean = (_key: string, value: unknown): unknown =>
    typeof value === 'string' ? cleanText(value, TEXT_LENGTH_MAX) : value;
  return orUndefined<unknown>(() => JSON.parse(text, clean));
}
