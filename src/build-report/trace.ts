/**
 * Converts a build to the Trace Event Format of Chrome, which Perfetto opens. Each node is a process.
 * Slices on one thread must not overlap, so a node has a thread for each concurrent command.
 *
 * @see https://perfetto.dev/docs/getting-started/other-formats
 */
import { type FinishedBuild, type FinishedRecipe, formatNode, sumRemoteCpuMs } from './progress.ts';

const NAME_CHARACTERS_MAX = 60;
/** Matches a prefix such as `/bin/sh -ec `. */
const SHELL_PREFIX = /^\S*sh .*?-\w*c /;
const OUTPUT_OPTION = /(?: --crate-name| -o) +([^\s;]+)/;
const SOURCE_FILE = / (\S+\.(?:c|cc|cpp|cxx))\b/;

interface Trace {
  readonly traceEvents: readonly (TraceEvent | Slice)[];
  readonly otherData: { readonly localCpuMs: number; readonly remoteCpuMs: number };
}

interface TraceEvent {
  /** The phase: `M` for metadata, or `X` for a slice. */
  readonly ph: string;
  readonly name: string;
  readonly pid: number;
  readonly args: Readonly<Record<string, unknown>>;
}

interface Slice extends TraceEvent {
  readonly tid: number;
  readonly ts: number;
  readonly dur: number;
}

/** Returns the trace as a JSON value. Its times are in microseconds since the start of the build. */
export function createTrace(build: FinishedBuild): Trace {
  const recipes = build.finished.toSorted((one, other) => one.startMs - other.startMs);
  const traceEvents = [...build.finishedCounts.keys()].toSorted().flatMap((node, index) => {
    const pid = index + 1;
    const slices = createSlices(
      recipes.filter((each) => each.node === node),
      build.startMs,
    );
    return [
      { ph: 'M', name: 'process_name', pid, args: { name: formatNode(node) } },
      ...slices.map((slice) => ({ pid, ...slice })),
    ];
  });
  return {
    traceEvents,
    otherData: { localCpuMs: build.localCpuMs, remoteCpuMs: sumRemoteCpuMs(build) },
  };
}

function createSlices(recipes: readonly FinishedRecipe[], originMs: number): Omit<Slice, 'pid'>[] {
  const threadEndsMs: number[] = [];
  return recipes.map(({ command, node, submittedMs, startMs, endMs, cpuMs, hasFailed, reason }) => {
    const free = threadEndsMs.findIndex((each) => each <= startMs);
    const thread = free < 0 ? threadEndsMs.length : free;
    threadEndsMs[thread] = endMs;
    return {
      ph: 'X',
      name: nameCommand(command),
      tid: thread + 1,
      ts: (startMs - originMs) * 1000,
      dur: (endMs - startMs) * 1000,
      args: {
        command,
        cpuMs,
        pendingMs: startMs - submittedMs,
        hasFailed,
        ...(!node && { localReason: reason }),
      },
    };
  });
}

/** Names a command by guessing its target, which build tools do not reveal. */
function nameCommand(command: string): string {
  const script = command.replace(SHELL_PREFIX, '');
  const target = OUTPUT_OPTION.exec(script) ?? SOURCE_FILE.exec(script);
  return target?.[1] ?? script.slice(0, NAME_CHARACTERS_MAX);
}
