/** What the doctor makes of the facts: one finding, with its fix, for each problem of a node. */
import { describeSkew } from '../../core/text/quantity.ts';
import type { About } from '../../core/wire/control-report.ts';
import type { Host } from '../remote-command.ts';
import type { NodeFacts } from './facts.ts';

/** In the order in which to fix what they find. The text describes the state without a problem. */
export const checks = {
  connection: 'ssh can connect to the nodes',
  'host-key': 'ssh knows the host keys of the nodes',
  login: 'ssh logs in without a password, and fast',
  runner: 'dsh is installed',
  version: 'all nodes have the same version',
  daemon: 'dshd runs',
  'cluster-file': 'nodes list each other in their cluster files',
  key: 'all nodes have the same key, cluster name and port',
  firewall: 'packets pass between all nodes',
  clock: 'the clocks agree',
  gpus: 'the drivers of all GPUs answer',
  files: 'commands on all nodes can use your files',
  user: 'you have the same user ID on nodes that share your files',
} as const;

export interface Finding {
  readonly check: keyof typeof checks;
  readonly node: string;
  /** What is wrong, and how to fix it, in one line each. */
  readonly what: string;
  readonly fix: string;
}

export interface Examined extends Host {
  readonly facts: NodeFacts;
  /** Its clock minus ours, as far as that is certain. */
  readonly skewMs: number;
}

/**
 * @param version of this dshctl.
 * @param directory that all nodes should be able to use.
 */
export function findProblems(
  nodes: readonly Examined[],
  version: string,
  directory: string,
): readonly Finding[] {
  const ownUid = nodes.find(({ isHere }) => isHere)?.facts.uid;
  return [
    ...nodes.flatMap((node) => checkVersion(node, version)),
    ...nodes.flatMap(checkDaemon),
    ...nodes.flatMap((node) => checkClusterFile(node, nodes)),
    ...settings.flatMap(([name, valueOf]) =>
      compare('key', nodes, aboutDaemon(valueOf), ({ usualNode }) => ({
        what: `its dshd has another ${name} than that of ${usualNode}, so they ignore each other`,
        fix: `run dshctl up; or give it the ${name} of ${usualNode}, and run systemctl restart dshd`,
      })),
    ),
    ...nodes.flatMap((node) => checkFirewall(node, nodes)),
    ...nodes.flatMap(checkClock),
    ...nodes.flatMap(checkGpus),
    ...nodes.flatMap((node) => checkFiles(node, directory, ownUid)),
    ...compare('user', nodes, sharingUser, ({ node, value, usual, usualNode }) => ({
      what: `you have user ID ${value} (${node.facts.user}) there, and ${usual} on ${usualNode}`,
      fix: `log in as the user with ID ${usual} there: ssh=USER@${node.name} in the cluster file`,
    })),
  ];
}

function checkVersion({ name, facts }: Examined, version: string): Finding[] {
  const installed = facts.dshVersion ?? version;
  const running = facts.daemon.about?.version ?? installed;
  if (installed === version && running === installed) return [];
  const what =
    installed === version
      ? `it has dsh ${installed}, but its dshd still runs ${running}`
      : `it has dsh ${installed}, this node has ${version}`;
  return [{ check: 'version', node: name, what, fix: `run dshctl up ${name}` }];
}

function checkDaemon({ name, facts }: Examined): Finding[] {
  const { state, sockets } = facts.daemon;
  const where = sockets.join(' or ');
  if (state === 'answers') return [];
  const [what, fix] =
    state === 'absent'
      ? [`no dshd answers at ${where}`, `run dshctl up ${name}, or systemctl start dshd there`]
      : [
          `dshd at ${where} does not answer`,
          'dshd hangs, or the node is short of memory: run systemctl restart dshd',
        ];
  return [{ check: 'daemon', node: name, what, fix }];
}

/** A file may list only the node's neighbours, but a daemon ignores the nodes that its file omits. */
function checkClusterFile(node: Examined, nodes: readonly Examined[]): Finding[] {
  const ignored = nodes.filter((other) => lists(other, node) && lists(node, other) === false);
  if (ignored.length === 0) return [];
  const names = ignored.map(({ name }) => name).join(', ');
  return [
    {
      check: 'cluster-file',
      node: node.name,
      what: `it is in the cluster file of ${names}, but its own dshd does not list ${names}`,
      fix: `add ${names} to the cluster file of ${node.name}, and run systemctl reload dshd there`,
    },
  ];
}

/** Whether the daemon of `node` has `other` in its cluster file; undefined if it does not answer. */
function lists(node: Examined, other: Examined): boolean | undefined {
  return node.facts.daemon.nodes?.some(({ name }) => name === other.name);
}

/** Daemons of which one of these differs ignore each other. */
const settings: readonly (readonly [string, (about: About) => string | number | undefined])[] = [
  // During a change of keys a daemon has two and accepts both, so it is not compared.
  ['key', ({ keys }) => (keys.length > 1 ? undefined : `${keys[0]?.id} ${keys[0]?.print}`)],
  ['cluster name', ({ clusterName }) => clusterName],
  ['UDP port', ({ udpPort }) => udpPort],
];

function aboutDaemon<Value>(read: (about: About) => Value) {
  return ({ facts: { daemon } }: Examined): Value | undefined => daemon.about && read(daemon.about);
}

/** Daemons that do not hear this one, though no other check explains it: something drops its packets. */
function checkFirewall(speaker: Examined, nodes: readonly Examined[]): Finding[] {
  const isAlike = (other: Examined): boolean =>
    lists(speaker, other) === true &&
    settings.every(([, read]) => aboutDaemon(read)(other) === aboutDaemon(read)(speaker));
  // Two other nodes get a tunnel when somebody uses dsh on one of them.
  const deaf = nodes.filter(({ facts, isHere }) =>
    facts.daemon.nodes?.some(
      ({ name, state, route }) =>
        name === speaker.name &&
        (route !== 'none' || isHere || speaker.isHere) &&
        (state === 'silent' || state === 'unknown'),
    ),
  );
  const names = deaf.filter(isAlike).map(({ name }) => name);
  if (names.length === 0) return [];
  const port = speaker.facts.daemon.about?.udpPort;
  return [
    {
      check: 'firewall',
      node: speaker.name,
      what: `its packets to UDP port ${port} do not reach ${names.join(', ')}`,
      fix: `open UDP port ${port} on all of them, for example: ufw allow ${port}/udp, or firewall-cmd --add-port=${port}/udp`,
    },
  ];
}

/** A larger difference misleads make and other programs that compare the times of files. */
const SKEW_MS_MAX = 500;

function checkClock({ name, skewMs }: Examined): Finding[] {
  if (Math.abs(skewMs) <= SKEW_MS_MAX) return [];
  return [
    {
      check: 'clock',
      node: name,
      what: `its clock is ${describeSkew(skewMs)} this one, so make may build too much or too little`,
      fix: 'synchronize it by NTP: apt-get install chrony, or timedatectl set-ntp true',
    },
  ];
}

function checkGpus({ name, facts }: Examined): Finding[] {
  const own = facts.daemon.nodes?.find(({ self }) => self);
  const silent = own?.gpus?.filter(({ state }) => state === 'silent') ?? [];
  if (silent.length === 0) return [];
  const what = `no answer from GPU ${silent.map(({ index }) => index).join(', ')}`;
  return [{ check: 'gpus', node: name, what, fix: 'run nvidia-smi there, which says why' }];
}

function checkFiles(
  { name, facts }: Examined,
  directory: string,
  ownUid: number | undefined,
): Finding[] {
  const { directoryError, filesRefusal, uid } = facts;
  if (filesRefusal !== '') {
    const fix = 'enable FUSE and user namespaces on that node; see NODE REQUIREMENTS in man dsh';
    return [{ check: 'files', node: name, what: filesRefusal, fix }];
  }
  // Another user may lack access to the directory, which the next check reports.
  if (directoryError === '' || directoryError === 'ENOENT' || uid !== (ownUid ?? uid)) return [];
  const what = `${directory} is not writable there (${directoryError})`;
  const fix = 'mount it there with rw, and export it to that node with rw';
  return [{ check: 'files', node: name, what, fix }];
}

/**
 * If the user has a different ID on a node that shares the directory, the user's files belong to
 * someone else there. Files that travel keep their owner.
 */
function sharingUser({ facts }: Examined): number | undefined {
  return facts.directoryError === 'ENOENT' ? undefined : facts.uid;
}

/** A node whose value differs from the most common one. */
interface Difference<Value> {
  readonly node: Examined;
  readonly value: Value;
  readonly usual: Value;
  readonly usualNode: string;
}

/**
 * The most common value counts as correct. If two are equally common, this node's value does. Nodes
 * without a value are left out.
 */
export function compare<Value extends string | number>(
  check: Finding['check'],
  nodes: readonly Examined[],
  valueOf: (node: Examined) => Value | undefined,
  describe: (difference: Difference<Value>) => Pick<Finding, 'what' | 'fix'>,
): readonly Finding[] {
  const known = nodes.flatMap((node) => {
    const value = valueOf(node);
    return value === undefined ? [] : [{ node, value }];
  });
  const votes = (wanted: Value): number =>
    known
      .filter(({ value }) => value === wanted)
      .reduce((sum, { node }) => sum + (node.isHere ? 1.5 : 1), 0);
  const [best] = known.toSorted((a, b) => votes(b.value) - votes(a.value));
  return known
    .filter(({ value }) => value !== best?.value)
    .map(({ node, value }) => {
      const difference = { node, value, usual: best!.value, usualNode: best!.node.name };
      return { check, node: node.name, ...describe(difference) };
    });
}
