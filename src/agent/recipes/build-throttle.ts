/**
 * The build throttle for recipe commands, which makes any `make -j` value safe. It admits one
 * command per CPU in the cluster, plus two per node so that no node idles while its next command is
 * in transit. The other commands queue in the agent, with stragglers at the front. As long as a node
 * is cold, the local node gets no extra slots, because they would only slow down the warm-ups.
 *
 * While a CPU is idle, the throttle admits commands beyond that limit. The commands that hold the
 * slots may have been stopped by ^Z, or may be waiting for a command that is still queued.
 */
import { EXTRA_SLOTS_PER_NODE, type NodeLoad } from '../../core/placement/build-load.ts';
import { type BuildActivity, RECIPE_NODES_MAX } from '../../core/wire/build-profile.ts';

/** Limits how many recipe commands run at once. */
export interface BuildThrottle {
  /**
   * Requests a slot. The request queues if no slot is free.
   *
   * @param listNodes Returns the nodes that accept recipe commands. It may be called again later,
   *   and must not reject.
   * @param stragglerMs See `Request`. Stragglers are admitted first, starting with the longest.
   */
  acquire(listNodes: ListNodes, stragglerMs?: number): RecipeSlot;
  /** Counts the slots again at once if commands are queued. Call it when a node has become warm. */
  recount(): void;
  /** Describes the other recipe commands, for the placement of one that has been granted a slot. */
  getActivity(): BuildActivity;
}

/** A slot that a recipe command has requested, and that may not have been granted yet. */
export interface RecipeSlot {
  /** Resolves when the command may start. */
  readonly granted: Promise<void>;
  /** Records where the command has been placed. */
  recordNode(node: string): void;
  /**
   * Gives a granted slot up, and resolves when the command may run again. The slots are recounted
   * first, so that the commands of a lost node do not overload the remaining ones.
   */
  requeue(listNodes: ListNodes): Promise<void>;
  /** Frees the slot, or leaves the queue. Call it exactly once. */
  release(): void;
}

type ListNodes = () => Promise<readonly NodeLoad[]>;

interface SlotRequest {
  readonly listNodes: ListNodes;
  readonly stragglerMs: number;
  /** Where the command has been placed. */
  node?: string;
  grant(): void;
}

interface State {
  readonly queue: SlotRequest[];
  readonly running: Set<SlotRequest>;
  slotCount: number;
  lastCountedAtMs: number;
  isPolling: boolean;
}

/**
 * The interval at which the nodes are polled for idle CPUs. A node's load is averaged over about
 * this long, so polling faster would gain nothing.
 */
const POLL_INTERVAL_MS = 1000;
/**
 * The interval at which the slots are recounted even if no command is queued, because nodes join
 * and leave.
 */
const RECOUNT_INTERVAL_MS = 30_000;
/**
 * The number of polls in which idle CPUs count only once while the local node is overloaded. They
 * are probably waiting for its logins and files, and more commands would add to that work.
 */
const OVERLOADED_POLLS = 15;

/** Creates a throttle. It has no slots until it has counted the cluster's CPUs. */
export function createBuildThrottle(): BuildThrottle {
  const state: State = {
    queue: [],
    running: new Set(),
    slotCount: 0,
    lastCountedAtMs: -Infinity,
    isPolling: false,
  };
  return {
    acquire: (listNodes, stragglerMs = 0) => acquireSlot(state, listNodes, stragglerMs),
    recount() {
      const [next] = state.queue;
      if (next) void countAndAdmit(state, next.listNodes);
    },
    getActivity: () => describeActivity(state.running, state.queue.length),
  };
}

function acquireSlot(state: State, listNodes: ListNodes, stragglerMs: number): RecipeSlot {
  const { queue, running } = state;
  let request: SlotRequest;
  let isReleased = false;
  const waitForSlot = (list: ListNodes): Promise<void> =>
    new Promise((grant) => {
      request = { listNodes: list, stragglerMs, grant };
      enqueue(state, request);
    });

  return {
    granted: waitForSlot(listNodes),
    recordNode(node) {
      request.node = node;
    },
    async requeue(listRemainingNodes) {
      state.slotCount = countSlots(await listRemainingNodes());
      if (isReleased) return;
      running.delete(request);
      await waitForSlot(listRemainingNodes);
    },
    release() {
      isReleased = true;
      if (queue.includes(request)) queue.splice(queue.indexOf(request), 1);
      else running.delete(request);
      admit(state, state.slotCount);
    },
  };
}

function enqueue(state: State, request: SlotRequest): void {
  const { queue } = state;
  const previous = queue.findLastIndex(({ stragglerMs }) => stragglerMs >= request.stragglerMs);
  queue.splice(previous + 1, 0, request);
  admit(state, state.slotCount);

  const isCountStale = performance.now() - state.lastCountedAtMs > RECOUNT_INTERVAL_MS;
  const needsPoll = queue.length > 0 || isCountStale;
  if (needsPoll && !state.isPolling) void poll(state, request.listNodes);
}

function admit({ queue, running }: State, limit: number): void {
  while (queue.length > 0 && running.size < limit) {
    const request = queue.shift()!;
    running.add(request);
    request.grant();
  }
}

async function poll(state: State, listNodes: ListNodes): Promise<void> {
  state.isPolling = true;
  for (let pass = 0; pass === 0 || state.queue.length > 0; pass += 1) {
    await countAndAdmit(state, state.queue[0]?.listNodes ?? listNodes, pass);
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS).unref());
  }
  state.isPolling = false;
}

async function countAndAdmit(state: State, listNodes: ListNodes, pass = 0): Promise<void> {
  const nodes = await listNodes();
  state.lastCountedAtMs = performance.now();
  state.slotCount = countSlots(nodes);

  // The first pass does not admit extra commands for idle CPUs, because the loads do not yet
  // include the commands that have just started.
  const usesIdleCpus =
    pass > 0 && (pass % OVERLOADED_POLLS === 0 || !nodes.some(isOverloadedLocalNode));
  const idleCpus = usesIdleCpus ? countIdleCpus(nodes) : 0;
  admit(state, Math.max(state.slotCount, state.running.size + idleCpus));
}

function describeActivity(running: ReadonlySet<SlotRequest>, queuedCount: number): BuildActivity {
  const counts = new Map<string, number>();
  let longest: SlotRequest | undefined;
  for (const each of running) {
    if (!each.node) continue;
    counts.set(each.node, (counts.get(each.node) ?? 0) + 1);
    if (each.stragglerMs > (longest?.stragglerMs ?? 0)) longest = each;
  }
  return {
    stragglerNode: longest?.node,
    otherRecipeCount: Math.max(0, running.size + queuedCount - 1),
    recipesByNode: [...counts].slice(0, RECIPE_NODES_MAX),
  };
}

function countSlots(nodes: readonly NodeLoad[]): number {
  const usable = nodes.filter(({ isCold }) => !isCold);
  const cpuSlots = usable.reduce((sum, { cpus }) => sum + Math.ceil(cpus), 0);
  // On a fraction of a CPU, commands take longer, so fewer are in transit.
  const nodeCount = usable.reduce((sum, { cpus }) => sum + Math.min(1, cpus), 0);
  const hasColdNode = usable.length < nodes.length;
  const extraSlots = EXTRA_SLOTS_PER_NODE * (hasColdNode ? nodeCount - 1 : nodeCount);
  return Math.max(1, cpuSlots + Math.max(0, Math.round(extraSlots)));
}

function isOverloadedLocalNode({ self, cpus, load }: NodeLoad): boolean {
  return self === true && load > cpus + 1;
}

function countIdleCpus(nodes: readonly NodeLoad[]): number {
  return nodes
    .filter(({ isCold }) => !isCold)
    .map(({ cpus, load }) => Math.max(0, Math.round(Math.ceil(cpus) - load)))
    .reduce((sum, idleCpus) => sum + idleCpus, 0);
}
