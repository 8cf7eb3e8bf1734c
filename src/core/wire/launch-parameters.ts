/** The fields of START (`command.ts`) that come from the agent. */
import { commandTags } from './command.ts';
import { encodeFields } from './field-list.ts';

/** What the agent adds to a command for the node that it has found. */
export interface Placing {
  /** The command starts only if nothing was mounted on the node since this comparison. */
  readonly proof?: number;
  /** The view of the files that the command joins. */
  readonly view?: number;
  /** The locks of the GPUs that the command gets, and the variables that name them to programs. */
  readonly gpus?: readonly string[];
  readonly ownVariables?: readonly string[];
  /** No program runs: the node describes a directory (`native/runner/directory-check.h`). */
  readonly isSearch?: boolean;
  readonly guestNice?: number | undefined;
}

/** @param command is encoded, and is not decoded. */
export function encodePlaced(command: Uint8Array, placing: Placing): Uint8Array {
  const { gpus = [], ownVariables = [] } = placing;
  const fields = encodeFields([
    [commandTags.proof, placing.proof],
    [commandTags.view, placing.view],
    ...gpus.map((lock) => [commandTags.gpu, lock] as const),
    ...ownVariables.map((variable) => [commandTags.ownVariable, variable] as const),
    [commandTags.guestNice, placing.guestNice],
    [commandTags.search, placing.isSearch ? 1 : undefined],
  ]);
  const whole = new Uint8Array(command.byteLength + fields.byteLength);
  whole.set(command);
  whole.set(fields, command.byteLength);
  return whole;
}
