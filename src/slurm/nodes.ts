/** Finds the nodes that an option names. A job knows its node by the host name, so that counts too. */
import { hostname } from 'node:os';
import { connectOrStartDaemon } from '../clients/daemon/repairs.ts';
import { parseHosts } from '../core/cluster/host-list.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import type { ParsedOptions } from './options.ts';

/** Returns all nodes of the cluster, as reported by the daemon. */
export async function queryNodes(): Promise<readonly NodeStatus[]> {
  const daemon = await connectOrStartDaemon(process.env);
  if (!daemon) throw new Error('dshd is not running; start a cluster with dshctl up');
  return daemon.nodes().finally(daemon.close);
}

/** Returns the words of an option's host list. */
export function readHosts(options: ParsedOptions, name: string): readonly string[] {
  return options.read(name, parseHosts, 'nodes such as a,b[1-3]') ?? [];
}

/** Replaces each host name with the names of the nodes that have it. Other words stay. */
export function toNodeNames(words: readonly string[], nodes: readonly NodeStatus[]): string[] {
  return words.flatMap((word) => {
    if (nodes.some(({ name }) => name === word)) return word;
    const matches = nodes.filter((node) => {
      const host = node.self ? hostname() : (node.hostname ?? node.name);
      return host === word || host.split('.')[0] === word;
    });
    return matches.length > 0 ? matches.map(({ name }) => name) : word;
  });
}

/** Returns the names of the nodes with GPUs of a model such as `a100_80gb`, or throws. */
export function findNodesWithGpuModel(nodes: readonly NodeStatus[], wanted: string): string[] {
  const names = nodes
    .filter(({ gpus }) => gpus?.every(({ model }) => matchesModel(model, wanted)))
    .map(({ name }) => name);
  if (names.length > 0) return names;
  const models = new Set(nodes.flatMap(({ gpus = [] }) => gpus.map(({ model }) => model)));
  const advice = models.size > 0 ? `they have ${[...models].join(', ')}` : 'see dshctl status';
  throw new Error(`no node has only GPUs of model ${wanted}; ${advice}`);
}

/** Returns whether a model has each of the wanted words, in any order. An A10 is not an A100. */
export function matchesModel(model: string, wanted: string): boolean {
  const words = wanted.toLowerCase().match(/[a-z\d]+/g) ?? [];
  // dshd omits this vendor's name. Its spaces are optional, as in `rtx4090`.
  return words.every((word) =>
    new RegExp(`\\b${word.replaceAll(/\B/g, '\\W?')}\\b`, 'i').test(`${model}, NVIDIA`),
  );
}
