/** Recognizes a recipe command whose result on a remote node may not be the one that make would get. */
import { constants } from 'node:os';
import type { FinalFrame } from '../../core/wire/frame.ts';
import type { CommandFiles } from '../relay.ts';

const { SIGILL } = constants.signals;

/** The reason for rerunning a program that was probably built for the local CPU, as by -march=native. */
export const ILLEGAL_INSTRUCTION = 'the command executed an illegal instruction';

/**
 * Returns why a remote recipe command must run again on the local node, or undefined.
 *
 * @param frame The final frame, if one has arrived.
 */
export function findLocalNeed(
  { refusalSignal }: CommandFiles,
  frame?: FinalFrame,
): string | undefined {
  if (refusalSignal?.aborted) return String(refusalSignal.reason);
  const isIllegal =
    (frame?.type === 'signaled' && frame.signal === SIGILL) ||
    (frame?.type === 'exited' && frame.status === 128 + SIGILL);
  return isIllegal ? ILLEGAL_INSTRUCTION : undefined;
}
