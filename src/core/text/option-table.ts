/**
 * Command-line options, declared in a table that the parser, `--help` and the types share.
 *
 * Options end at `--` or at the first argument that is not an option. The rest belongs to the
 * command and is not parsed. node:util's parseArgs is not used, because it would parse the rest
 * too.
 */

import { findNearest } from './nearest.ts';

export interface Option {
  /** The long form without its dashes: `cpus`, `path.procfs`. */
  readonly name: string;
  /** One letter. */
  readonly short?: string;
  /** The option's value in help and messages: `HOST[:PORT]`. Without it, the option is a switch. `[=N]` may be missing. */
  readonly value?: string;
  readonly help: string;
  /**
   * A repeated switch is counted, and repeated values are collected. Otherwise the last one
   * counts.
   */
  readonly repeatable?: boolean;
  /** The beginning of its name is enough, if no other option begins so. */
  readonly mayBeShortened?: boolean;
  /** Not in the help: only the programs of dsh use it. */
  readonly isInternal?: boolean;
}

/** The values by option name: counts or booleans for switches, lists or texts for values. */
export type OptionValues<Table extends readonly Option[]> = {
  readonly [O in Table[number] as O['name']]: O extends { readonly value: string }
    ? O extends { readonly repeatable: true }
      ? readonly string[]
      : string | undefined
    : O extends { readonly repeatable: true }
      ? number
      : boolean;
};

type ParsedOptions<Table extends readonly Option[]> =
  | {
      readonly ok: true;
      readonly values: OptionValues<Table>;
      /** The arguments after the options. */
      readonly rest: readonly string[];
    }
  /** One line that names the option, the value and the fix. */
  | { readonly ok: false; readonly reason: string };

/** Parses `words`. `program` appears in error messages (`see dshd --help`). */
export function parseOptions<const Table extends readonly Option[]>(
  program: string,
  table: Table,
  words: readonly string[],
): ParsedOptions<Table> {
  return readOptions(program, table, words, false);
}

/** The same, but options may also follow other arguments: `dshctl jobs 7 --json`. */
export function parseMixedOptions<const Table extends readonly Option[]>(
  program: string,
  table: Table,
  words: readonly string[],
): ParsedOptions<Table> {
  return readOptions(program, table, words, true);
}

/** The lines of `--help` about the options, one for each, with aligned texts. */
export function helpText(table: readonly Option[]): string {
  const rows = table
    .filter((option) => !option.isInternal)
    .map((option) => ({ form: optionForm(option), help: option.help }));
  const width = Math.max(0, ...rows.map(({ form }) => form.length));
  return rows.map(({ form, help }) => `  ${form.padEnd(width)}  ${help}\n`).join('');
}

function readOptions<const Table extends readonly Option[]>(
  program: string,
  table: Table,
  words: readonly string[],
  isMixed: boolean,
): ParsedOptions<Table> {
  const given = new Map<string, string[]>();
  const between: string[] = [];
  let next = 0;
  while (next < words.length) {
    const word = words[next]!;
    const isOption = word.startsWith('-') && word !== '-';
    if (!isOption && !isMixed) break;
    next += 1;
    if (word === '--') break;
    if (!isOption) {
      between.push(word);
      continue;
    }
    const step = word.startsWith('--')
      ? readLong(table, word.slice(2), words[next])
      : readShort(table, word.slice(1), words[next]);
    if (!step.ok) return { ok: false, reason: `${step.reason}; see ${program} --help` };
    for (const [name, value] of step.found) given.set(name, [...(given.get(name) ?? []), value]);
    if (step.takesNext) next += 1;
  }
  const rest = [...between, ...words.slice(next)];
  return { ok: true, values: collectValues(table, given), rest };
}

type Step =
  | {
      readonly ok: true;
      readonly found: readonly (readonly [name: string, value: string])[];
      /** The next argument was the value. */
      readonly takesNext: boolean;
    }
  | { readonly ok: false; readonly reason: string };

/** `--name`, `--name=value`, `--name value`. */
function readLong(table: readonly Option[], text: string, nextWord: string | undefined): Step {
  const equals = text.indexOf('=');
  const name = equals < 0 ? text : text.slice(0, equals);
  const attached = equals < 0 ? undefined : text.slice(equals + 1);
  const longer = table.filter((each) => each.mayBeShortened && each.name.startsWith(name));
  const option = table.find((each) => each.name === name) ?? (longer.length === 1 && longer[0]);
  if (!option) return { ok: false, reason: `unknown option --${name}${suggest(table, name)}` };
  if (option.value !== undefined) return readValue(option, `--${name}`, attached, nextWord);
  if (attached !== undefined) {
    return { ok: false, reason: `option --${name} takes no value, but '${attached}' was given` };
  }
  return { ok: true, found: [[option.name, '']], takesNext: false };
}

/** Also recognises a long option that was written with one dash. */
function suggest(table: readonly Option[], name: string): string {
  const nearest = findNearest(
    name,
    table.filter(({ isInternal }) => !isInternal).map((option) => option.name),
  );
  return nearest === undefined ? '' : ` (did you mean --${nearest}?)`;
}

/** `-n`, `-nv`, and with a value `-x v`, `-xv`, `-nxv`. */
function readShort(table: readonly Option[], letters: string, nextWord: string | undefined): Step {
  const found: [string, string][] = [];
  for (let index = 0; index < letters.length; index += 1) {
    const letter = letters[index]!;
    const option = table.find((candidate) => candidate.short === letter);
    if (!option)
      return { ok: false, reason: `unknown option -${letter}${suggest(table, letters)}` };
    if (option.value !== undefined) {
      const attached = letters.slice(index + 1) || undefined;
      const step = readValue(option, `-${letter}`, attached, nextWord);
      return step.ok ? { ...step, found: [...found, ...step.found] } : step;
    }
    found.push([option.name, '']);
  }
  return { ok: true, found, takesNext: false };
}

function readValue(
  option: Option,
  written: string,
  attached: string | undefined,
  nextWord: string | undefined,
): Step {
  if (option.value!.startsWith('[='))
    return { ok: true, found: [[option.name, attached ?? '']], takesNext: false };
  const value = attached ?? nextWord;
  if (value === undefined) {
    return { ok: false, reason: `option ${written} needs a value: ${written} ${option.value}` };
  }
  return { ok: true, found: [[option.name, value]], takesNext: attached === undefined };
}

function collectValues<Table extends readonly Option[]>(
  table: Table,
  given: ReadonlyMap<string, readonly string[]>,
): OptionValues<Table> {
  const entries = table.map((option) => {
    const list = given.get(option.name) ?? [];
    if (option.value === undefined) {
      return [option.name, option.repeatable ? list.length : list.length > 0];
    }
    return [option.name, option.repeatable ? list : list.at(-1)];
  });
  return Object.fromEntries(entries) as OptionValues<Table>;
}

function optionForm(option: Option): string {
  const short = option.short === undefined ? '    ' : `-${option.short}, `;
  const value = option.value === undefined ? '' : ` ${option.value}`;
  return `${short}--${option.name}${value}`;
}
