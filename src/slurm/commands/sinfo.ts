/** Implements sinfo, which lists the cluster's nodes as a single partition. */
import { MEBIBYTE } from '../../core/gpus.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { type Field, createRowFormatter } from '../output-format.ts';
import { type OptionTable, type ParsedOptions, parseOptions } from '../options.ts';
import { queryNodes, readHosts, toNodeNames } from '../nodes.ts';

const optionTable: OptionTable = {
  supported: 'o|format= O|Format= h|noheader N|Node n|nodes= t|states=',
  ignored: 'p|partition= a|all e|exact l|long M|clusters= local noconvert',
  example: ['List one node per line', 'sinfo -N'],
};

type Row = ReturnType<typeof describeNode> & ReturnType<typeof summarizeNodes>;

const fields: readonly Field<keyof Row>[] = [
  ['P', 'partition', 'PARTITION', 'partitionWithAsterisk'],
  ['R', 'partitionname', 'PARTITION', 'partition'],
  ['a', 'available', 'AVAIL', 'available'],
  ['l', 'time', 'TIMELIMIT', 'limit'],
  ['D', 'nodes', 'NODES', 'count'],
  ['N', 'nodelist', 'NODELIST', 'names'],
  ['n', 'nodehost', 'HOSTNAMES', 'name'],
  ['t', 'statecompact', 'STATE', 'code'],
  ['T', 'statelong', 'STATE', 'state'],
  ['c', 'cpus', 'CPUS', 'cpus'],
  ['C', 'cpusstate', 'CPUS(A/I/O/T)', 'cpuStates'],
  ['O', 'cpusload', 'CPU_LOAD', 'load'],
  ['m', 'memory', 'MEMORY', 'memory'],
  ['e', 'freemem', 'FREE_MEM', 'free'],
  ['G', 'gres', 'GRES', 'gres'],
  ['', 'gresused', 'GRES_USED', 'gresUsed'],
  ['f', 'features', 'AVAIL_FEATURES', 'features'],
];

const stateAbbreviations = {
  idle: 'idle',
  mixed: 'mix',
  allocated: 'alloc',
  drained: 'drain',
  down: 'down',
};

/** Runs sinfo and returns the lines to print. */
export async function sinfo(args: readonly string[]): Promise<readonly string[]> {
  const options = parseOptions('sinfo', optionTable, args);
  const nodes = await selectNodes(options);
  const width = Math.max(9, ...nodes.map(({ name }) => name.length));
  const defaultFormat = options.has('Node')
    ? `%${width}N %.6D %.9P %6t`
    : '%9P %.5a %.10l %.6D %.6t %N';
  const formatRow = createRowFormatter(options, defaultFormat, fields);

  // Nodes whose lines would be identical share one line.
  const groups = Map.groupBy(nodes, (node) =>
    options.has('Node') ? node.name : formatRow({ ...describeNode(node), ...summarizeNodes([]) }),
  );

  const lines = [...groups.values()].map((group) =>
    formatRow({ ...describeNode(group[0]!), ...summarizeNodes(group) }),
  );
  return options.has('noheader') ? lines : [formatRow(), ...lines];
}

async function selectNodes(options: ParsedOptions): Promise<readonly NodeStatus[]> {
  const states = options.list('states').map((state) => state.toLowerCase());
  const hasWantedState = (node: NodeStatus): boolean =>
    states.length === 0 || states.some((state) => slurmStateOf(node).startsWith(state));

  const nodes = await queryNodes();
  const names = toNodeNames(readHosts(options, 'nodes'), nodes);
  return nodes
    .filter(({ name }) => names.length === 0 || names.includes(name))
    .filter(hasWantedState)
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function slurmStateOf({ state, jobs, cpus }: NodeStatus): keyof typeof stateAbbreviations {
  if (state === 'draining' || state === 'submit-only' || state === 'cannot-mount') return 'drained';
  if (state !== 'ok' && state !== 'low-memory') return 'down';
  if (jobs === 0) return 'idle';
  return jobs < cpus ? 'mixed' : 'allocated';
}

function describeNode(node: NodeStatus) {
  return {
    partitionWithAsterisk: 'dsh*',
    partition: 'dsh',
    available: 'up',
    limit: 'infinite',
    features: '(null)',
    name: node.name,
    state: slurmStateOf(node),
    code: stateAbbreviations[slurmStateOf(node)],
    cpus: String(Math.ceil(node.cpus)),
    load: node.load.toFixed(2),
    memory: String(Math.floor(node.totalBytes / MEBIBYTE)),
    free: String(Math.floor(node.freeBytes / MEBIBYTE)),
    gresUsed: `gpu:${node.gpus?.filter(({ state }) => state !== 'free').length ?? 0}`,
    gres: node.gpus ? `gpu:${node.gpus.length}` : '(null)',
  };
}

function summarizeNodes(nodes: readonly NodeStatus[]) {
  let busy = 0;
  let unavailable = 0;
  let total = 0;
  for (const node of nodes) {
    const cpus = Math.ceil(node.cpus);
    total += cpus;
    if (['down', 'drained'].includes(slurmStateOf(node))) unavailable += cpus;
    else busy += Math.min(cpus, node.jobs);
  }

  const names = nodes.map(({ name }) => name).join(',');
  return {
    count: String(nodes.length),
    names,
    cpuStates: `${busy}/${total - busy - unavailable}/${unavailable}/${total}`,
  };
}
