/** Collects what the file server reports about one command. */
import type { SideEffect } from '../../../core/command/fence.ts';
import { explainDenial } from './denials.ts';
import type { FileEvent, FileServer } from './file-server-process.ts';

/** A command's events, sorted by who needs them. */
export interface CollectedEvents {
  readonly usedPaths: string[];
  readonly ofFence: FileEvent[];
  readonly refusal: AbortController;
  sideEffect?: SideEffect;
  onOther?: (event: FileEvent) => void;
}

/** Starts collecting a command's events. To stop, delete the command's entry in `listeners`. */
export function collectEvents(
  { listeners }: FileServer,
  commandId: number,
  isRecipe: boolean,
): CollectedEvents {
  const events: CollectedEvents = { usedPaths: [], ofFence: [], refusal: new AbortController() };
  listeners.set(commandId, (event) => {
    if (event.kind === 'used') {
      events.usedPaths.push(event.message);
    } else if (event.kind === 'connected' || event.kind === 'locked') {
      events.sideEffect = event.kind;
    } else if (event.kind === 'refused') {
      events.refusal.abort(explainDenial(event.message, isRecipe).problem);
    } else if (event.kind === 'denied') {
      events.onOther?.(toDenialNotice(event, isRecipe));
    } else if (['notice', 'advice', 'failure', 'traffic'].includes(event.kind)) {
      events.onOther?.(event);
    } else {
      events.ofFence.push(event);
    }
  });
  return events;
}

function toDenialNotice({ message }: FileEvent, isRecipe: boolean): FileEvent {
  const { problem, fix, unreadablePath } = explainDenial(message, isRecipe);
  return { kind: 'notice', message: `${problem}; ${fix}`, unreadablePath };
}
