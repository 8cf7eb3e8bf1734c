/**
 * Runs commands against a model of the agent that answers each effect at random, and interrupts at
 * any time. The model sees only events and effects, never the state machine's own records.
 */
import { assert, expect, test } from 'vitest';
import type { LifeCycleOptions } from '../../../../src/core/command/command-state.ts';
import { createCommandState, stepCommand } from '../../../../src/core/command/life-cycle.ts';
import type { CommandEffect, CommandEvent } from '../../../../src/core/command/transition.ts';
import { type Frame, isFinalFrame } from '../../../../src/core/wire/frame.ts';
import { createRandom } from '../../../../tools/sim/random.ts';
import { testSeed } from '../../../fixtures/seed.ts';
import { defaultOptions, events, queued } from './scripts.ts';

const { placed, failed, ended, exited, fenced, signal } = events;

interface Model {
  readonly options: LifeCycleOptions;
  readonly observed: { localNode: string; replayObstacle?: string; refusal?: string };
  /** The possible results of the effect in progress. */
  results: readonly CommandEvent[];
  /** What has happened to each attempt that may have run. */
  readonly runs: Set<string>[];
  forwardsFiles?: boolean;
  holdsNode?: boolean;
  isGone?: boolean;
  outcomes: number;
}

const interruptions: readonly CommandEvent[] = [
  ...[2, 10].map(signal),
  ...(
    ['disconnected', 'reconnected', 'timed-out', 'input-overflowed', 'client-closed'] as const
  ).map((type) => ({ type })),
  { type: 'probe-failed', signal: 15 },
  { type: 'agent-stopped', reason: '' },
  { type: 'agent-failed', reason: '' },
];
const refusedStarts = [
  failed('unreachable'),
  ended({ type: 'failed', reason: 'no-node', message: '' }),
  ended({ type: 'failed', reason: 'no-directory', message: '' }),
];
const progress: readonly CommandEvent[] = [events.started, { type: 'file-failed' }];
const preparations = [
  events.prepared,
  events.prepared,
  { ...events.prepared, forwardsFiles: false },
  failed('files-unavailable'),
];
const resultsByEffect: Partial<Record<CommandEffect['type'], readonly CommandEvent[]>> = {
  'request-node': [
    ...['home', 'h2', 'h3', 'h4', 'h5', 'h6', 'h7'].map(placed),
    events.placedWithLock,
    events.submitOnly,
  ],
  pause: [events.resumed],
  requeue: [events.resumed],
  prepare: preparations,
  'prepare-again': preparations,
  launch: [
    ...refusedStarts,
    ...progress,
    events.lost,
    ended({ type: 'lost', pid: 0, message: '' }),
    ended({ type: 'timed-out' }),
    exited(0),
    exited(132),
  ],
  fence: [fenced(), fenced(), fenced({ isComplete: false })],
  'close-files': [events.closed, { type: 'close-failed', reason: '' }],
  'roll-back': [events.rolledBack, { type: 'rollback-failed', reason: '' }],
};

test('a command has exactly one outcome, leaks no node, and is rerun only if that is safe', () => {
  const random = createRandom(testSeed, 'commands');
  const models = Array.from({ length: 3000 }, () => simulate(random));
  const reruns = models.filter(({ runs }) => runs.length > 1);
  // Make sure that the invariants were put to the test.
  expect(new Set(reruns.map(({ options }) => options.isRecipe)).size).toBe(2);
});

function simulate(random: () => number): Model {
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const options = {
    ...defaultOptions,
    ...pick([{}, queued]),
    retries: pick([0, 1, 2]),
    isRecipe: pick([true, false]),
    allowsLocalFallback: pick([true, false]),
  };
  const model: Model = {
    options,
    observed: { localNode: 'home' },
    results: [events.admitted],
    runs: [],
    outcomes: 0,
  };
  let state = createCommandState(options);

  function dispatch(event: CommandEvent): void {
    recordEvent(model, event);
    for (const part of [state, state.phase, state.history]) Object.freeze(part);
    const next = stepCommand(state, event, model.observed);
    state = next.state;
    for (const effect of next.effects) checkEffect(model, effect);
  }

  while (model.results.length > 0) {
    if (model.results === resultsByEffect.launch && random() < 0.2) {
      model.observed[pick(['replayObstacle', 'refusal'] as const)] = 'yes';
    }
    dispatch(pick(random() < 0.1 ? interruptions : model.results));
  }
  assert(model.outcomes === 1 || model.isGone, 'the client waits forever');
  if (!model.isGone) dispatch({ type: 'client-closed' });
  assert(!model.holdsNode, 'a reservation or files have leaked');
  return model;
}

function recordEvent(model: Model, event: CommandEvent): void {
  if (model.results.includes(event) && !progress.includes(event)) model.results = [];
  if (event.type === 'client-closed') model.isGone = true;
  if (event.type === 'placed') model.holdsNode = event.placement.kind !== 'refused';
  if (event.type === 'prepared') {
    model.holdsNode = true;
    model.forwardsFiles = event.forwardsFiles;
  }
  if (refusedStarts.includes(event)) {
    model.runs.pop();
  } else if (event.type !== 'fenced' || event.fence?.isComplete !== false) {
    model.runs.at(-1)?.add(event.type);
  }
}

function checkEffect(model: Model, effect: CommandEffect): void {
  const { type } = effect;
  if (model.isGone || model.outcomes > 0) {
    assert(type.startsWith('release'), `${type} after the end`);
  }
  model.results =
    type === 'fence' && !model.forwardsFiles
      ? [events.notFenced]
      : (resultsByEffect[type] ?? model.results);
  if (type === 'request-node') assert(!model.holdsNode, 'two reservations');
  if (type === 'release') model.holdsNode = false;
  if (type === 'roll-back') {
    assert(model.forwardsFiles && model.runs.at(-1)!.has('fenced'), 'an unfenced rollback');
  }
  if (type === 'launch' || type === 'run-in-client') checkStart(model);
  if (type === 'run-in-client') model.outcomes += 1;
  if (type === 'reply') checkReply(model, effect.frame);
}

function checkStart({ options, observed, runs }: Model): void {
  const localReruns = options.isRecipe && options.retries > 0 ? 1 : 0;
  assert(runs.length <= options.retries + localReruns, 'too many runs');
  assert(!observed.replayObstacle, 'an attempt that misses input');
  for (const run of runs) {
    assert(run.has('fenced'), 'a rerun without a complete fence');
    assert(!options.isRecipe || run.has('rolled-back'), 'a rerun without a rollback');
  }
  runs.push(new Set());
}

function checkReply(model: Model, frame: Frame): void {
  const run = model.runs.at(-1);
  if (isFinalFrame(frame)) model.outcomes += 1;
  if (frame.type === 'lock') {
    model.results = [0, 1].map((isAcquired) => ({ type: 'lock-result', isAcquired }));
  }
  if (frame.type === 'failed') assert(!run, 'reported as not started, but may have run');
  if (frame.type === 'exited' && frame.status === 0 && model.forwardsFiles) {
    assert(run!.has('closed') && !run!.has('file-failed'), 'a success without its writes');
  }
}
