/** sinfo: the nodes, as one partition. */
import { MEBIBYTE } from '../../core/gpus.ts';
import type { NodeView } from '../../core/wire/control.ts';
import { type Field, readFormat } from '../output-format.ts';
import { type OptionLists, readOptions } from '../options.ts';
import { listNodes } from '../resources.ts';
import { parseHosts } from '../value-formats.ts';

const options: OptionLists = {
  known: 'o|format= O|Format= h|noheader N|Node n|nodes= t|states=',
  ignored: 'p|partition= a|all e|exact l|long M|clusters= local noconvert',
  example: ['List one node per line', 'sinfo -N'],
};

type Row = ReturnType<typeof describeNode> & ReturnType<typeof sumUp>;

const fields: readonly Field<keyof Row>[] = [
  ['P', 'partition', 'PARTITION', 'marked'],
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

const codes = { idle: 'idle', mixed: 'mix', allocated: 'alloc', drained: 'drain', down: 'down' };

export async function sinfo(words: readonly string[]): Promise<readonly string[]> {
  const given = readOptions('sinfo', options, words);
  const names = given.read('nodes', parseHosts, 'nodes such as a,b[1-3]');
  const states = given.list('states').map((state) => state.toLowerCase());
  const nodes = (await listNodes(process.env))
    .filter(({ name }) => names?.includes(name) ?? true)
    .filter(
      (node) => states.length === 0 || states.some((state) => stateOf(node).startsWith(state)),
    )
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  const width = Math.max(9, ...nodes.map(({ name }) => name.length));
  const usual = given.has('Node') ? `%${width}N %.6D %.9P %6t` : '%9P %.5a %.10l %.6D %.6t %N';
  const format = readFormat(given, usual, fields);
  // Nodes whose lines would look alike share one.
  const groups = new Map<string, NodeView[]>();
  for (const node of nodes) {
    const key = given.has('Node') ? node.name : format({ ...describeNode(node), ...sumUp([]) });
    if (!groups.get(key)?.push(node)) groups.set(key, [node]);
  }
  const lines = [...groups.values()].map((group) =>
    format({ ...describeNode(group[0]!), ...sumUp(group) }),
  );
  return given.has('noheader') ? lines : [format(), ...lines];
}

function stateOf({ state, jobs, cpus }: NodeView): keyof typeof codes {
  if (state === 'draining') return 'drained';
  if (state !== 'ok' && state !== 'low-memory') return 'down';
  return jobs === 0 ? 'idle' : jobs < cpus ? 'mixed' : 'allocated';
}

function describeNode(node: NodeView) {
  return {
    marked: 'dsh*',
    partition: 'dsh',
    available: 'up',
    limit: 'infinite',
    features: '(null)',
    name: node.name,
    state: stateOf(node),
    code: codes[stateOf(node)],
    cpus: String(Math.ceil(node.cpus)),
    load: node.load.toFixed(2),
    memory: String(Math.floor(node.totalBytes / MEBIBYTE)),
    free: String(Math.floor(node.freeBytes / MEBIBYTE)),
    gresUsed: `gpu:${node.gpus?.filter(({ state }) => state !== 'free').length ?? 0}`,
    gres: node.gpus ? `gpu:${node.gpus.length}` : '(null)',
  };
}

function sumUp(nodes: readonly NodeView[]) {
  let [busy, other, all] = [0, 0, 0];
  for (const node of nodes) {
    const cpus = Math.ceil(node.cpus);
    all += cpus;
    if (['down', 'drained'].includes(stateOf(node))) other += cpus;
    else busy += Math.min(cpus, node.jobs);
  }
  const names = nodes.map(({ name }) => name).join(',');
  return {
    count: String(nodes.length),
    names,
    cpuStates: `${busy}/${all - busy - other}/${other}/${all}`,
  };
}
