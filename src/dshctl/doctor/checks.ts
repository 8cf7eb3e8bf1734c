/**
 * The checks of `dshctl doctor`. They turn the facts that the probe program (`probe.ts`) has
 * collected on each node into findings with fixes.
 */
import { suggestDshctl } from '../../core/text/shell-command.ts';
import {
  DEGRADED_FIX,
  describeDegradedNode,
  ForwardingError,
} from '../../core/wire/forwarding-error.ts';
import { describeSkew } from '../../core/text/quantity.ts';
import { encodeVersion } from '../../core/wire/packet.ts';
import type { Host } from '../../ssh/remote-command.ts';
import type { NodeFacts } from './facts.ts';
import { checkGpus, type JobGpus } from './gpus.ts';

/**
 * Maps each check to a description of the healthy state. The checks are listed in the order in
 * which the user should fix their problems.
 */
export const checks = {
  connection: 'ssh can connect to the nodes',
  'host-key': 'ssh knows the host keys of the nodes',
  login: 'ssh logs in quickly and without a password',
  runner: 'dsh is installed',
  version: 'all nodes have the same version',
  daemon: 'dshd is running',
  'cluster-file': 'nodes list each other in their cluster files',
  key: 'all nodes have the same key, cluster name and port',
  firewall: 'packets pass between all nodes',
  clock: 'the clocks agree',
  gpus: 'all GPUs respond, both to dshd and to jobs',
  files: 'commands on all nodes can use your files',
  localhost: 'commands on all nodes reach your localhost',
  user: 'you have the same user ID on nodes that share your files',
  logout: 'your processes outlive a logout',
} as const;

/** A problem that one check has found on one node. */
export interface Finding {
  readonly check: keyof typeof checks;
  readonly node: string;
  /** The problem and its fix, one line each. */
  readonly problem: string;
  readonly fix: string;
}

/** What a check has found on one node, or undefined if all is well. */
type Diagnosis = Pick<Finding, 'problem' | 'fix'> | undefined;

type NodeCheck = (node: ExaminedNode) => Diagnosis;

/** A node whose probe has succeeded. */
export interface ExaminedNode extends Host {
  readonly remoteShell: readonly string[];
  readonly facts: NodeFacts;
  /**
   * The node's clock minus the local clock. This is a conservative estimate: the true skew may be
   * larger in magnitude, but not smaller.
   */
  readonly skewMs: number;
  readonly jobGpus?: JobGpus | undefined;
}

/**
 * Runs all checks that are based on probe results.
 *
 * @param version The version of the running dshctl.
 * @param directory The directory that all nodes should be able to use.
 */
export function findProblems(
  nodes: readonly ExaminedNode[],
  version: string,
  directory: string,
): readonly Finding[] {
  const localUid = nodes.find(({ isLocal }) => isLocal)?.facts.uid;
  const run = (check: Finding['check'], examine: NodeCheck): Finding[] =>
    nodes.flatMap((node) => {
      const diagnosis = examine(node);
      return diagnosis ? { check, node: node.name, ...diagnosis } : [];
    });
  return [
    ...run('version', (node) => checkVersion(node, version)),
    ...run('daemon', checkDaemon),
    ...run('cluster-file', (node) => checkClusterFile(node, nodes)),
    ...sharedSettings.flatMap((setting) => run('key', createSettingCheck(nodes, setting))),
    ...run('firewall', (node) => checkFirewall(node, nodes)),
    ...run('clock', checkClock),
    ...run('gpus', ({ name, facts, jobGpus }) => checkGpus(name, facts, jobGpus)),
    ...run('files', (node) => checkFiles(node, directory, localUid)),
    ...run('localhost', checkLocalhost),
    ...run('user', createUserCheck(nodes)),
    ...run('logout', checkLogout),
  ];
}

function checkVersion({ name, remoteShell, facts }: ExaminedNode, version: string): Diagnosis {
  const installed = facts.dshVersion ?? version;
  const running = facts.daemon.about?.version ?? installed;
  if (installed === version && running === installed) return undefined;
  const problem =
    installed === version
      ? `dsh ${installed} is installed, but the running dshd is ${running}`
      : `dsh ${installed} is installed, but the local node has ${version}`;
  const newest = [installed, running].find((each) => encodeVersion(each) > encodeVersion(version));
  const fix = newest
    ? `install dsh ${newest} locally, then run ${suggestDshctl('up', remoteShell)}`
    : `run ${suggestDshctl('up', remoteShell, name)}`;
  return { problem, fix };
}

function checkDaemon({ name, remoteShell, facts }: ExaminedNode): Diagnosis {
  const { state, sockets } = facts.daemon;
  const locations = sockets.join(' or ');
  if (state === 'running') return undefined;
  if (state === 'absent') {
    const fix = `run ${suggestDshctl('up', remoteShell, name)}, or systemctl start dshd on ${name}`;
    const precondition = facts.isKilledAtLogout ? 'fix the logout problem first; then ' : '';
    return { problem: `dshd is not running at ${locations}`, fix: precondition + fix };
  }
  const fix = 'dshd is hung, or the node is low on memory: run systemctl restart dshd';
  return { problem: `dshd at ${locations} is not responding`, fix };
}

/**
 * Finds the nodes that list `node` in their cluster file, but that `node` does not list in return.
 * A node's file need not list the whole cluster. But a daemon ignores the nodes that its file
 * omits, so two nodes can communicate only if each lists or has discovered the other.
 */
function checkClusterFile(node: ExaminedNode, nodes: readonly ExaminedNode[]): Diagnosis {
  const ignored = nodes.filter(
    (other) => listsInClusterFile(other, node) && listsInClusterFile(node, other) === false,
  );
  if (ignored.length === 0) return undefined;

  const names = ignored.map(({ name }) => name).join(', ');
  const broadcast = [...ignored, node]
    .map(({ facts }) => facts.daemon.about?.broadcast)
    .find(Boolean);
  if (broadcast !== undefined) {
    const problem = `known to ${names}, but it has neither listed nor discovered ${names}`;
    const fix = `put broadcast=${broadcast} in the cluster files of all these nodes, or add ${names} to that of ${node.name}; then run systemctl reload dshd`;
    return { problem, fix };
  }
  return {
    problem: `listed in the cluster file of ${names}, but its own cluster file omits ${names}`,
    fix: `add ${names} to the cluster file of ${node.name}, and run systemctl reload dshd on that node`,
  };
}

/**
 * Returns whether the cluster file of `node` lists `other`, or undefined if the daemon on `node` is
 * down.
 */
function listsInClusterFile(node: ExaminedNode, other: ExaminedNode): boolean | undefined {
  return node.facts.daemon.nodes?.some(({ name }) => name === other.name);
}

/** A setting that must be the same on all nodes. Daemons with different values ignore each other. */
interface SharedSetting {
  readonly name: string;
  /** Returns a node's value of the setting, or undefined if its daemon did not respond. */
  readonly read: (node: ExaminedNode) => string | number | undefined;
}

const sharedSettings: readonly SharedSetting[] = [
  { name: 'key', read: identifyKey },
  { name: 'cluster name', read: ({ facts }) => facts.daemon.about?.clusterName },
  { name: 'UDP port', read: ({ facts }) => facts.daemon.about?.udpPort },
];

function identifyKey({ facts }: ExaminedNode): string | undefined {
  const keys = facts.daemon.about?.keys;
  // During key rotation a daemon accepts two keys, so its keys are not compared.
  if (!keys || keys.length > 1) return undefined;
  return `${keys[0]?.id} ${keys[0]?.fingerprint}`;
}

function createSettingCheck(
  nodes: readonly ExaminedNode[],
  { name, read }: SharedSetting,
): NodeCheck {
  return createOutlierCheck(nodes, read, (_node, typical) => ({
    problem: `its ${name} differs from that of ${typical.name}, so their daemons ignore each other`,
    fix: `run ${suggestDshctl('up', typical.remoteShell)}; or give it the ${name} of ${typical.name}, and run systemctl restart dshd`,
  }));
}

/**
 * Finds daemons that receive nothing from `sender`, although the cluster files and shared settings
 * are correct. In that case, the network must be dropping the packets of `sender`.
 */
function checkFirewall(sender: ExaminedNode, nodes: readonly ExaminedNode[]): Diagnosis {
  const isCompatible = (other: ExaminedNode): boolean =>
    listsInClusterFile(sender, other) === true &&
    sharedSettings.every(({ read }) => read(other) === read(sender));
  // Two remote nodes get a tunnel between them only when dsh is used on one of them, so the lack of
  // a route between them is not a problem.
  const unreachedNodes = nodes.filter(({ facts, isLocal }) =>
    facts.daemon.nodes?.some(
      ({ name, state, route }) =>
        name === sender.name &&
        (route !== 'none' || isLocal || sender.isLocal) &&
        (state === 'down' || state === 'unknown'),
    ),
  );
  const names = unreachedNodes.filter(isCompatible).map(({ name }) => name);
  if (names.length === 0) return undefined;

  const port = sender.facts.daemon.about?.udpPort;
  return {
    problem: `its packets to UDP port ${port} do not reach ${names.join(', ')}`,
    fix: `open UDP port ${port} on these nodes, for example: ufw allow ${port}/udp, or firewall-cmd --add-port=${port}/udp`,
  };
}

/**
 * The tolerated clock skew. A larger skew misleads make and other programs that compare file
 * timestamps.
 */
const SKEW_MS_MAX = 500;

function checkClock({ skewMs }: ExaminedNode): Diagnosis {
  if (Math.abs(skewMs) <= SKEW_MS_MAX) return undefined;
  return {
    problem: `its clock is ${describeSkew(skewMs)} the local clock, so make may rebuild too much or too little`,
    fix: 'synchronize it with NTP: apt-get install chrony, or timedatectl set-ntp true',
  };
}

function checkFiles(
  { facts }: ExaminedNode,
  directory: string,
  localUid: number | undefined,
): Diagnosis {
  const { directoryError, forwardingError, uid } = facts;
  if (isSubmitOnly(facts)) return undefined;
  if (forwardingError !== '') {
    const { problem, fix = 'see NODE REQUIREMENTS in man dsh' } = new ForwardingError(
      forwardingError,
    );
    return { problem, fix };
  }

  // ENOENT only means that the node does not share the directory, which is not a problem. A write
  // error is also ignored if the user has a different ID on the node, because the `user` check
  // reports that cause.
  const hasOtherUid = localUid !== undefined && uid !== localUid;
  if (directoryError === '' || directoryError === 'ENOENT' || hasOtherUid) return undefined;
  const problem = `${directory} is not writable (${directoryError})`;
  const fix = 'export it to that node with rw, and mount it with rw';
  return { problem, fix };
}

function checkLocalhost({ facts }: ExaminedNode): Diagnosis {
  if (facts.socketObstacle === '' || facts.forwardingError !== '' || isSubmitOnly(facts)) {
    return undefined;
  }
  return { problem: describeDegradedNode(facts.socketObstacle), fix: DEGRADED_FIX };
}

function isSubmitOnly({ daemon }: NodeFacts): boolean {
  return daemon.nodes?.some(({ self, state }) => self && state === 'submit-only') ?? false;
}

function createUserCheck(nodes: readonly ExaminedNode[]): NodeCheck {
  return createOutlierCheck(nodes, uidOnSharedFilesystem, ({ name, facts }, typical) => ({
    problem: `your user ID is ${facts.uid} (${facts.user}) on this node, but ${typical.facts.uid} on ${typical.name}`,
    fix: `log in as the user with ID ${typical.facts.uid}: set ssh=USER@${name} in the cluster file`,
  }));
}

/**
 * Returns the user's ID on a node that shares the directory, or undefined on any other node. If the
 * ID differs between such nodes, the user's files appear to belong to someone else. Nodes that use
 * file forwarding do not have that problem.
 */
function uidOnSharedFilesystem({ facts }: ExaminedNode): number | undefined {
  return facts.directoryError === 'ENOENT' ? undefined : facts.uid;
}

function checkLogout({ facts }: ExaminedNode): Diagnosis {
  if (!facts.isKilledAtLogout) return undefined;
  return {
    problem: 'systemd kills your processes at logout, so jobs are lost when their login ends',
    fix: `add ${facts.user} to KillExcludeUsers in /etc/systemd/logind.conf, and restart systemd-logind`,
  };
}

const TIE_BREAKING_VOTE = 1.5;

/**
 * Returns a check that fails for each node whose value differs from the most common one, which
 * `typical` has. The local node's value breaks a tie. Nodes without a value pass.
 */
function createOutlierCheck(
  nodes: readonly ExaminedNode[],
  valueOf: (node: ExaminedNode) => string | number | undefined,
  describe: (outlier: ExaminedNode, typical: ExaminedNode) => Diagnosis,
): NodeCheck {
  const known = nodes.filter((node) => valueOf(node) !== undefined);
  const countVotes = (candidate: ExaminedNode): number =>
    known
      .filter((node) => valueOf(node) === valueOf(candidate))
      .reduce((sum, { isLocal }) => sum + (isLocal ? TIE_BREAKING_VOTE : 1), 0);
  const typical = known.toSorted((a, b) => countVotes(b) - countVotes(a))[0]!;
  return (node) =>
    known.includes(node) && valueOf(node) !== valueOf(typical)
      ? describe(node, typical)
      : undefined;
}
