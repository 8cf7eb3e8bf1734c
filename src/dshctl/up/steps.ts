/**
 * The steps of `dshctl up`. It probes all hosts, installs dsh where it is missing, gives them the
 * same cluster file and key, and starts their daemons. If a host fails, it is reported and left out:
 * it does not get into the cluster file, unless it was there before. A second call does only what is
 * left to do.
 */
import { OPEN_OWN_FUNCTION } from '../../core/text/private-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import type { RemoteShell } from '../exit-status.ts';
import { expectSuccess, forAll, type Host, runOn } from '../remote-command.ts';
import { addNodes, type NewNode, ownPort } from './cluster-files.ts';
import { packFor } from './installation.ts';
import { type ProbedHost, probeHost } from './preflight.ts';
import { startDaemon } from './run-setup.ts';

interface Plan {
  /** The first one is this host. */
  readonly hosts: readonly Host[];
  readonly shell: RemoteShell;
  /** The text of this host's cluster file; empty if there is none. */
  readonly cluster: string;
  readonly key: string;
  readonly isDryRun: boolean;
}

/** The result for one host, in a line. */
export interface Result {
  readonly name: string;
  readonly isDone: boolean;
  readonly text: string;
}

/** The texts quote what other machines have said, so they are cleaned for the terminal. */
export function describeResults(results: readonly Result[]): string {
  const width = Math.max(...results.map(({ name }) => name.length));
  const lines = results.map(({ name, isDone, text }) => {
    const line = `${name.padEnd(width)}  ${isDone ? '' : 'FAILED: '}${text}`;
    return `${cleanText(line, Infinity)}\n`;
  });
  return lines.join('');
}

/**
 * Throws an Error of one line if the cluster file is invalid. Until then, hosts have only got new
 * programs.
 */
export async function bringUp(plan: Plan): Promise<readonly Result[]> {
  const failed: Result[] = [];
  /** Returns what comes of the hosts that succeed, and notes the others. */
  async function step<In extends Host | ProbedHost, Out>(
    title: string,
    list: readonly In[],
    work: (each: In) => Promise<Out>,
  ): Promise<readonly Out[]> {
    const results = await forAll(title, list, async (each) => {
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

  const probed = await step('probing hosts', plan.hosts, (host) => probeHost(host, plan.shell));
  const pack = createPacker();
  const ready = await step('installing dsh', probed, (each) => install(each, plan, pack));
  if (plan.cluster === '' && failed.length > 0 && ready.every(({ host }) => host.isHere)) {
    const text = 'unchanged: no other host is ready';
    return [...ready.map(({ host }) => ({ name: host.name, isDone: true, text })), ...failed];
  }
  const cluster = addNodes(plan.cluster, ready.map(toNode));
  const started = await step('starting dshd', ready, (each) => start(each, plan, cluster));
  return [...started, ...failed];
}

type Packer = (probed: ProbedHost) => Promise<Uint8Array>;

/** Packs once for all hosts that lack the same. */
function createPacker(): Packer {
  const packed = new Map<string, Promise<Uint8Array>>();
  return ({ machine, nodePath }) => {
    const withRuntime = nodePath === undefined;
    const key = `${machine} ${withRuntime}`;
    const bytes = packed.get(key) ?? packFor(machine, withRuntime);
    packed.set(key, bytes);
    return bytes;
  };
}

async function install(probed: ProbedHost, plan: Plan, pack: Packer): Promise<ProbedHost> {
  const { host, prefix, isInstalled, nodePath = '' } = probed;
  if (plan.isDryRun || isInstalled) return probed;
  // In one line, because the login shell may be tcsh, which knows no others between quotes.
  const script = [
    `set -e; umask 077; part=$(mktemp -d); trap 'rm -rf "$part"' EXIT`,
    `said=$(tar -xzf - -C "$part" 2>&1) || { echo "$said" | head -n 1 >&2; exit 1; }`,
    OPEN_OWN_FUNCTION,
    `[ "$(id -u)" -eq 0 ] || open_own temporary create`,
    `PREFIX=${quoteForShell(prefix)} DSH_NODEJS=${quoteForShell(nodePath)} sh "$part/packaging/install"`,
  ].join('; ');
  expectSuccess(await runOn(host, plan.shell, script, await pack(probed)));
  return probed;
}

/** The other hosts get the address at which ssh reached them, and this host the one that ssh came from. */
function toNode({ host, connection }: ProbedHost, _: number, all: readonly ProbedHost[]): NewNode {
  const { name, destination, isHere } = host;
  const ends = all.map((each) => each.connection.split(' '));
  const ours = ends.find((words) => words.length === 4)?.[0];
  return { name, destination, address: isHere ? ours : connection.split(' ')[2] };
}

async function start(probed: ProbedHost, plan: Plan, cluster: string): Promise<Result> {
  const { host, prefix, isInstalled } = probed;
  const { name } = host;
  if (plan.isDryRun) {
    const what = isInstalled ? 'would start dshd' : `would install dsh in ${prefix} and start dshd`;
    return { name, isDone: true, text: what };
  }
  const settings = { name, prefix, cluster, key: plan.key, port: ownPort() };
  const done = await startDaemon(host, plan.shell, settings);
  const how = isInstalled ? 'has dsh in' : 'got dsh in';
  return { name, isDone: true, text: `${how} ${prefix}; ${done}` };
}
