/** The building blocks for table-driven tests of a command's state machine. */
import { expect, test } from 'vitest';
import type { LifeCycleOptions, StartFailure } from '../../../../src/core/command/command-state.ts';
import type { Fence } from '../../../../src/core/command/fence.ts';
import { createCommandState, stepCommand } from '../../../../src/core/command/life-cycle.ts';
import type {
  CommandEffect,
  CommandEvent,
  Observations,
} from '../../../../src/core/command/transition.ts';
import type { FinalFrame } from '../../../../src/core/wire/frame.ts';

/** Events, mixed with the options and observations that apply from there on. */
export type Script = readonly (CommandEvent | Script | Partial<LifeCycleOptions & Observations>)[];

/**
 * Defines a test for each row: a title, a script, and the result of its last event. A result is the
 * phase, followed by the effects other than `log`, with ` | ` between them.
 */
export function testScripts(rows: readonly [string, Script, string | RegExp][]): void {
  test.for(rows)('%s', ([, script, expected]) => {
    if (typeof expected === 'string') expect(play(script).result).toBe(expected);
    else expect(play(script).result).toMatch(expected);
  });
}

/** Applies a script to a new command on the node `home`. Returns the last result, and the whole log. */
export function play(script: Script): { result: string; log: string[] } {
  let settings = { ...defaultOptions, localNode: 'home' };
  let state = createCommandState(settings);
  let effects: readonly CommandEffect[] = [];
  const log: string[] = [];
  for (const item of (script as unknown[]).flat(10) as (CommandEvent | typeof settings)[]) {
    if ('type' in item) {
      ({ state, effects } = stepCommand({ ...state, options: settings }, item, settings));
      log.push(...effects.filter(({ type }) => type === 'log').map(format));
    } else {
      settings = { ...settings, ...item };
    }
  }
  const lines = effects.filter(({ type }) => type !== 'log').map(format);
  return { result: [state.phase.name, ...lines].join(' | '), log };
}

/** Lists an effect's values. A placement appears as its node and its notice. */
function format(value: object): string {
  if (Array.isArray(value)) return `[${value.join()}]`;
  const entries = Object.entries(value).filter(
    ([key, each]) =>
      each !== undefined && !['kind', 'destination', 'membership', 'isLocal'].includes(key),
  );
  return entries.map(([, each]) => (typeof each === 'object' ? format(each) : each)).join(' ');
}

/** The options of a plain `dsh COMMAND`. */
export const defaultOptions: LifeCycleOptions = {
  wait: undefined,
  detached: undefined,
  only: [],
  exclude: [],
  requireCluster: false,
  allowsLocalFallback: false,
  retries: 0,
  isRecipe: false,
  files: 'mount',
  directory: '/src',
  verbosity: 0,
};

/** The options of a recipe command. */
export const recipe = { isRecipe: true, retries: 2, allowsLocalFallback: true };

/** The options of a job that may queue. */
export const queued = { wait: { gpus: 0, gpuMemoryBytes: 0 } };

/** Sample events, and functions that create them. */
export const events = {
  admitted: { type: 'admitted', unusableNodes: [] },
  resumed: { type: 'resumed' },
  refused: { type: 'placed', placement: { kind: 'refused', reason: 'none' } },
  submitOnly: {
    type: 'placed',
    placement: { kind: 'refused', reason: 'cpus=0', isSubmitOnly: true },
  },
  placedInClient: { type: 'placed', placement: { kind: 'client', node: 'home' } },
  placedWithLock: {
    type: 'placed',
    placement: { kind: 'client', node: 'home', resourceLock: 'L' },
  },
  prepared: { type: 'prepared', forwardsFiles: true },
  started: { type: 'started', pid: 42 },
  disconnected: { type: 'disconnected' },
  lost: { type: 'connection-lost', reason: 'EOF' },
  closed: { type: 'closed', hints: [] },
  notFenced: { type: 'fenced', fence: undefined },
  rolledBack: { type: 'rolled-back' },
  placed: (node: string): CommandEvent => ({
    type: 'placed',
    placement: {
      kind: 'runner',
      node,
      destination: node,
      membership: 'live',
      isLocal: node === 'home',
    },
  }),
  failed: (kind: StartFailure['kind']): CommandEvent => ({
    type: 'start-failed',
    kind,
    reason: 'no',
  }),
  signal: (signal: number): CommandEvent => ({ type: 'signal', signal, isForGroup: 0 }),
  ended: (frame: FinalFrame): CommandEvent => ({ type: 'ended', frame }),
  exited: (status: number): CommandEvent => ({ type: 'ended', frame: { type: 'exited', status } }),
  fenced: (fence?: Partial<Fence>): CommandEvent => ({
    type: 'fenced',
    fence: { isComplete: true, openFiles: [], journal: { ok: true, value: {} }, ...fence },
  }),
} as const;

/** Returns the events that take a command from `placing` to `running`. */
export function runOn(node: string, forwardsFiles = true): Script {
  return [events.placed(node), { type: 'prepared', forwardsFiles }, events.started];
}

/** Takes a new command to `running` on h2, with file forwarding. */
export const running: Script = [events.admitted, runOn('h2')];

/** Takes a command with `--retry 1` back to `placing`, after it was lost on h2. */
export const retrying: Script = [
  { retries: 1 },
  running,
  events.lost,
  events.fenced(),
  events.resumed,
];
