/** Answers the agent's questions about directories as `dshexec --serve` does, for a node that is this machine. */
import { readFileSync, rmSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { decodeCommand } from '../../../../src/core/wire/command.ts';
import { readFields } from '../../../../src/core/wire/field-list.ts';

const TAG_SEARCH = 26;

/** Undefined: the frame starts a command. */
export function answerSearch(fields: Uint8Array): string | undefined {
  const search = readFields(fields);
  if (!search.ok || search.value.number(TAG_SEARCH) !== 1) return undefined;
  const command = decodeCommand(fields);
  if (!command.ok) throw new Error(command.reason);
  const [path, mark] = command.value.arguments.map((word) => Buffer.from(word).toString());
  const { dev, ino } = statSync(path!, { bigint: true });
  if (mark) rmSync(`${path}/${mark}`);
  const place = ['/proc/sys/kernel/random/boot_id', '/proc/self/mountinfo'];
  const rest =
    mark === '' ? [`${machine()}\n`, ...place.map((file) => readFileSync(file, 'utf8'))] : [];
  return [`${dev} ${ino}\n`, ...rest].join('');
}
