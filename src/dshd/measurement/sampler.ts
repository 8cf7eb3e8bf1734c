/** Feeds measurements of the local node to the daemon's state machine. */
import type { MountSupport } from '../../core/wire/load-report.ts';
import { hasActiveDrainFile } from '../../installation/drain-file.ts';
import type { Engine } from '../engine.ts';
import type { LocalGpu } from '../../core/gpus.ts';
import type { Measurer } from './measure.ts';

/** How often to sample the kernel's run queue. A one-second average consists of five samples. */
const SAMPLE_INTERVAL_MS = 200;
/**
 * The sampling interval while the daemon is idle: it has no unfinished jobs and no recent placement
 * requests.
 */
const IDLE_SAMPLE_INTERVAL_MS = 1000;

/** The ways to bring a sample forward. Periodic sampling starts with the first call. */
interface Sampler {
  sample(): void;
  /** Schedules the next sample after the short interval, as when an idle period ends. */
  sampleSoon(): void;
}

/**
 * Samples the local node's load periodically. Samples are less frequent while the daemon is idle,
 * because sampling accounts for most of an idle daemon's CPU use.
 */
export function createSampler(
  engine: Engine,
  measurer: Measurer,
  readGpus: () => readonly LocalGpu[],
  readMountSupport: () => MountSupport,
): Sampler {
  let timer: NodeJS.Timeout | undefined;

  function schedule(ms: number): void {
    clearTimeout(timer);
    timer = setTimeout(sample, ms);
  }

  function sample(): void {
    const measurement = {
      ...measurer.sample(),
      gpus: readGpus(),
      mountSupport: readMountSupport(),
      isDrained: hasActiveDrainFile(),
    };
    engine.dispatch({ type: 'measured', measurement, clockMs: Date.now() });
    schedule(engine.needsCurrentLoad() ? SAMPLE_INTERVAL_MS : IDLE_SAMPLE_INTERVAL_MS);
  }

  return { sample, sampleSoon: () => schedule(SAMPLE_INTERVAL_MS) };
}
