/**
 * The build log, to which the build hook and the recipe clients of one build append
 * (`native/recipe/build-log.h`). Each line is an event:
 *
 *     TIME PID short                         a short command ran locally, without a client
 *     TIME PID submit [COMMAND]              a client has started; COMMAND is present for a trace
 *     TIME PID start [NODE]                  an attempt has started, on the local node without NODE
 *     TIME PID finish FAILED CPU REASON      FAILED is 0 or 1; REASON applies to a local command
 *
 * TIME is CLOCK_MONOTONIC and CPU is the command's CPU time, both in milliseconds. The writers and
 * the reader belong to one installation, so the format has no version.
 */

/** The third word of each line. */
export const buildEventTypes = ['short', 'submit', 'start', 'finish'] as const;

/** The values of REASON. */
export const localReasons = [
  'short',
  'new',
  'placement',
  'recursive',
  'pinned',
  'background',
  'requested',
  'native',
  'paths',
  'localhost',
  'privileges',
  'input',
  'sccache',
] as const;

/** Why a recipe command ran locally. `src/build-report/summary.ts` spells each one out. */
export type LocalReason = (typeof localReasons)[number];

/** A line of the log. */
export type BuildEvent = { readonly atMs: number; readonly pid: number } & (
  | { readonly type: 'short' }
  | { readonly type: 'submit'; readonly command: string }
  | { readonly type: 'start'; readonly node: string }
  | {
      readonly type: 'finish';
      readonly hasFailed: boolean;
      readonly cpuMs: number;
      readonly reason: LocalReason;
    }
);

/** The `node` of a local command. */
export const LOCAL_NODE = '';

/** Decodes a line. Returns undefined if it is malformed. */
export function decodeBuildEvent(line: string): BuildEvent | undefined {
  const [, time, pid, word, rest = ''] = /^(\d+) (\d+) (\w+) ?(.*)$/s.exec(line) ?? [];
  const type = buildEventTypes.find((each) => each === word);
  const origin = { atMs: Number(time), pid: Number(pid) };
  if (type === 'short') return { ...origin, type };
  if (type === 'submit') return { ...origin, type, command: rest };
  if (type === 'start') return { ...origin, type, node: rest };
  const [, failed, cpu, name] = /^([01]) (\d+) (\w+)$/.exec(rest) ?? [];
  const reason = localReasons.find((each) => each === name);
  if (type !== 'finish' || !reason) return undefined;
  return { ...origin, type, hasFailed: failed === '1', cpuMs: Number(cpu), reason };
}
