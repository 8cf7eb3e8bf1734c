/** Injects the faults of real networks and machines into a host of a netns lab (`netns.ts`). */
import type { LabHost } from './host.ts';
import type { HostLink } from './link.ts';
import { runInNetworkNamespace, runIpCommands } from './netns-bridge.ts';
import { findInNamespace, listProcesses, signalProcess } from './process-table.ts';

/** The faults of one host. The functions that end a fault do nothing if there is none. */
export interface NetnsFaults {
  /**
   * Discards the host's IP packets, like a broken route. Unlike after `disconnect`, no host gets an
   * error: links stay up, and ARP works. Requires nftables.
   */
  cut(): Promise<void>;
  mend(): Promise<void>;
  /**
   * Replaces the host's link profile with a limit in both directions, behind a queue of
   * `QUEUE_DEPTH_MS`. Without an argument, restores the profile `none`.
   */
  limitBandwidth(kilobitsPerSecond?: number): Promise<void>;
  /** Gives the host another address in the lab's network. Without an argument, restores its own. */
  setAddress(address?: string): Promise<void>;
  /** Stops the host's current processes. Its kernel still acknowledges packets. */
  freeze(): Promise<void>;
  thaw(): Promise<void>;
  /**
   * Cuts the host, and ends its processes and connections without telling the peers. To boot it,
   * call `start` and `mend`.
   */
  powerOff(): Promise<void>;
}

/** How long a packet can wait in front of a limited link. Home routers have queues this deep. */
const QUEUE_DEPTH_MS = 2000;

/** Creates the faults of the host whose init process has the given PID. */
export function createNetnsFaults(
  host: LabHost & HostLink,
  initPid: number,
  bridgePid: number,
): NetnsFaults {
  const table = `table bridge cut_${host.name}`;
  const dropRules = ['iifname', 'oifname'].map((end) => `${end} ${host.name} ether type ip drop;`);
  const dropChain = `chain forward { type filter hook forward priority 0; ${dropRules.join(' ')} }`;
  const runNft = (rules: string): Promise<void> => runInNetworkNamespace(bridgePid, ['nft', rules]);
  const cut = (): Promise<void> => runNft(`${table} { ${dropChain}; }`);

  return {
    cut,
    mend: () => runNft(`add ${table}; delete ${table}`),
    limitBandwidth(kilobitsPerSecond) {
      const rate = kilobitsPerSecond && kilobitsPerSecond / 1000;
      const rates = { upMegabitsPerSecond: rate, downMegabitsPerSecond: rate };
      return host.setLink({ rttMs: 0, ...rates, queueMs: QUEUE_DEPTH_MS });
    },
    setAddress: (address = host.address) =>
      runIpCommands(initPid, ['address flush dev eth0', `address add ${address}/24 dev eth0`]),
    async freeze() {
      signalOutsideParents(initPid, 'SIGSTOP');
      await host.kill('all', 'SIGSTOP');
    },
    async thaw() {
      // Children first, because on a frozen machine no parent sees a stopped child.
      const youngestFirst = findInNamespace('pid', initPid).toSorted(
        (a, b) => b.startTicks - a.startTicks || b.pid - a.pid,
      );
      for (const each of youngestFirst) signalProcess(each, 'SIGCONT');
      signalOutsideParents(initPid, 'SIGCONT');
    },
    async powerOff() {
      await cut();
      await host.kill('all');
      await runInNetworkNamespace(initPid, ['ss', '--kill', '--tcp', 'state', 'connected']);
    },
  };
}

/**
 * Signals the nsenter processes that wait for a process of the host. nsenter stops itself when it
 * sees its child stop, so it must be stopped before the child and continued after it.
 */
function signalOutsideParents(initPid: number, signal: NodeJS.Signals): void {
  const inside = findInNamespace('pid', initPid);
  const parents = new Set(inside.filter(({ pid }) => pid !== initPid).map(({ parent }) => parent));
  for (const { pid } of inside) parents.delete(pid);
  for (const each of listProcesses()) {
    if (parents.has(each.pid)) signalProcess(each, signal);
  }
}
