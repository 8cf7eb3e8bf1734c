/**
 * The steps of `dshctl up`: probe all hosts, install dsh where it is missing, distribute the
 * cluster file and key, and start the daemons.
 *
 * A host that fails is reported and skipped. It is not added to the cluster file, but stays there
 * if it was already listed. Running the steps again does only what remains to be done.
 */
import { PRIVATE_DIRECTORY_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import type { RemoteShell } from '../remote-shell.ts';
import { expectSuccess, mapWithProgress, type Host, runOnHost } from '../remote-command.ts';
import { addNodes, type NewNode, singleUserClusterPort } from './cluster-files.ts';
import { packInstallation } from './archive.ts';
import { type ProbedHost, probeHost } from './preflight.ts';
import { startDaemon } from './run-setup.ts';

interface Plan {
  /** The local host comes first. */
  readonly hosts: readonly Host[];
  readonly shell: RemoteShell;
  /** The contents of the local cluster file, or empty if there is none. */
  readonly cluster: string;
  readonly key: string;
  readonly isDryRun: boolean;
}

/** The outcome of `dshctl up` for one host. */
export interface HostResult {
  readonly name: string;
  /** Whether all steps succeeded. */
  readonly isDone: boolean;
  /** What was done, or why it failed. */
  readonly text: string;
}

/**
 * Formats one line per host. The lines may quote the output of other hosts, so they are sanitized.
 */
export function formatResults(results: readonly HostResult[]): string {
  const width = Math.max(...results.map(({ name }) => name.length));
  const lines = results.map(({ name, isDone, text }) => {
    const line = `${name.padEnd(width)}  ${isDone ? '' : 'FAILED: '}${text}`;
    return `${cleanText(line, Infinity)}\n`;
  });
  return lines.join('');
}

/**
 * Runs all steps on the plan's hosts, and returns the outcome for each.
 *
 * @throws If the cluster file is invalid. By then dsh may have been installed, but no configuration
 *   has been written.
 */
export async function bringUp(plan: Plan): Promise<readonly HostResult[]> {
  const failed: HostResult[] = [];
  /** Runs one step on all hosts. Returns the successful results, and records the failures. */
  async function runStep<In extends Host | ProbedHost, Out>(
    title: string,
    list: readonly In[],
    work: (each: In) => Promise<Out>,
  ): Promise<readonly Out[]> {
    const results = await mapWithProgress(title, list, async (each) => {
      try {
        return [await work(each)];
      } catch (error) {
        const { name } = 'host' in each ? each.host : each;
        failed.push({ name, isDone: false, text: (error as Error).message });
        return [];
      }
    });
    return results.flat();
  }

  const probed = await runStep('probing hosts', plan.hosts, (host) => probeHost(host, plan.shell));
  const pack = createPacker();
  const ready = await runStep('installing dsh', probed, (each) => installOnHost(each, plan, pack));
  if (plan.cluster === '' && failed.length > 0 && ready.every(({ host }) => host.isLocal)) {
    const text = 'unchanged: no other host is ready';
    return [...ready.map(({ host }) => ({ name: host.name, isDone: true, text })), ...failed];
  }
  const cluster = addNodes(plan.cluster, ready.map(toClusterEntry));
  const started = await runStep('starting dshd', ready, (each) => startOnHost(each, plan, cluster));
  return [...started, ...failed];
}

type Packer = (probed: ProbedHost) => Promise<Uint8Array>;

/**
 * Returns a function that packs the installation archive for a host. Each distinct archive is built
 * only once, and is reused for all hosts that need it.
 */
function createPacker(): Packer {
  const packed = new Map<string, Promise<Uint8Array>>();
  return ({ architecture, nodejsPath }) => {
    const withNodejs = nodejsPath === undefined;
    const key = `${architecture} ${withNodejs}`;
    const bytes = packed.get(key) ?? packInstallation(architecture, withNodejs);
    packed.set(key, bytes);
    return bytes;
  };
}

async function installOnHost(probed: ProbedHost, plan: Plan, pack: Packer): Promise<ProbedHost> {
  const { host, prefix, isInstalled, nodejsPath = '' } = probed;
  if (plan.isDryRun || isInstalled) return probed;
  // Use a single line, because the login shell may be tcsh, which rejects newlines in quotes.
  const script = [
    `set -e; umask 077; stage=$(mktemp -d); trap 'rm -rf "$stage"' EXIT`,
    `errors=$(tar -xzf - -C "$stage" 2>&1) || { echo "$errors" | head -n 1 >&2; exit 1; }`,
    PRIVATE_DIRECTORY_FUNCTION,
    `[ "$(id -u)" -eq 0 ] || find_private_directory temporary create`,
    `PREFIX=${quoteForShell(prefix)} DSH_NODEJS=${quoteForShell(nodejsPath)} sh "$stage/packaging/install"`,
  ].join('; ');
  expectSuccess(await runOnHost(host, plan.shell, script, await pack(probed)));
  return probed;
}

/**
 * Returns a host's cluster file entry. A remote host gets the address at which ssh reached it. The
 * local host gets the address from which one of those ssh connections came.
 */
function toClusterEntry(
  { host, sshConnection }: ProbedHost,
  _index: number,
  all: readonly ProbedHost[],
): NewNode {
  const { name, destination, isLocal } = host;
  const endpoints = all.map((each) => each.sshConnection.split(' '));
  const localAddress = endpoints.find((fields) => fields.length === 4)?.[0];
  return { name, destination, address: isLocal ? localAddress : sshConnection.split(' ')[2] };
}

async function startOnHost(probed: ProbedHost, plan: Plan, cluster: string): Promise<HostResult> {
  const { host, prefix, isInstalled } = probed;
  const { name } = host;
  if (plan.isDryRun) {
    const action = isInstalled
      ? 'would start dshd'
      : `would install dsh in ${prefix} and start dshd`;
    return { name, isDone: true, text: action };
  }
  const settings = { name, prefix, cluster, key: plan.key, port: singleUserClusterPort() };
  const summary = await startDaemon(host, plan.shell, settings);
  const installation = isInstalled ? 'found dsh in' : 'installed dsh in';
  return { name, isDone: true, text: `${installation} ${prefix}; ${summary}` };
}
