/** Tests which nodes a command asks for, and when it falls back to the local node. */
import { events, queued, recipe, retrying, testScripts } from './scripts.ts';

const { admitted, placed, placedInClient, refused, submitOnly, failed } = events;
const skipping = { type: 'admitted', unusableNodes: ['h3'] } as const;
const fallback = { allowsLocalFallback: true };
const NO_FALLBACK = 'finished | reply failed no-node cpus=0';

testScripts([
  [
    'a command that is kept local needs no node',
    [{ type: 'kept-local' }],
    'finished | run-in-client home',
  ],
  ['a remote node is prepared', [admitted, placed('h2')], 'starting | announce h2 | prepare h2'],
  [
    'the client runs a local command',
    [admitted, placedInClient],
    'finished | announce home | run-in-client home',
  ],
  [
    'a runner runs a local retry',
    [retrying, placedInClient],
    'starting | announce home | prepare home',
  ],
  [
    'unusable nodes are skipped',
    [{ exclude: ['h4'] }, skipping],
    'placing | request-node [h4,h3] any',
  ],
  ['they precede a submit-only node', [skipping, submitOnly], 'placing | request-node [] any'],
  [
    'they get no chance if -x names them',
    [{ exclude: ['h3'] }, skipping, refused],
    'finished | reply failed no-node none',
  ],
  [
    "their failure is not this command's outcome",
    [skipping, refused, refused],
    'finished | reply failed no-node none',
  ],
  [
    'a mistake in the options rules out the fallback',
    [fallback, { type: 'invalid', reason: 'unknown node' }],
    'finished | reply failed bad-request unknown node',
  ],
  ['a refusal is the outcome', [admitted, refused], 'finished | reply failed no-node none'],
  [
    'an excluded node is not used',
    [{ exclude: ['h2'] }, admitted, placed('h2')],
    'finished | release | reply failed no-node h2 is excluded, and no other node was found',
  ],
  [
    'a submit-only node is the last resort',
    [admitted, submitOnly],
    'placing | request-node [] fallback',
  ],
  [
    'its use is explained',
    [admitted, submitOnly, placedInClient],
    /although home is submit-only.* run-in-client home$/,
  ],
  ['it is requested only once', [admitted, submitOnly, refused], NO_FALLBACK],
  ['-H rules it out', [{ only: ['h2'] }, admitted, submitOnly], NO_FALLBACK],
  ['--wait rules it out', [queued, admitted, submitOnly], NO_FALLBACK],
  ['--fallback=fail rules it out', [{ requireCluster: true }, admitted, submitOnly], NO_FALLBACK],
  [
    'a fallback names the last failure',
    [fallback, admitted, placed('h2'), failed('unreachable'), refused],
    'finished | reply notice h2: no; running locally | run-in-client home',
  ],
  [
    'a build reports its fallbacks once',
    [recipe, admitted, refused],
    'finished | notify-once recipe none; running locally | run-in-client home',
  ],
  [
    'a retry may fall back',
    [fallback, retrying, refused],
    'starting | reply notice none; running locally | prepare home',
  ],
  [
    'nothing follows a fallback',
    [fallback, retrying, refused, failed('unreachable')],
    /^finished .* reply lost 42 h2: /,
  ],
  [
    'a retry without a node stays lost',
    [retrying, refused],
    /^finished \| reply lost 42 h2: .*; it was not rerun: none$/,
  ],
]);
