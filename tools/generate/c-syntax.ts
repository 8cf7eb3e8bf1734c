/** Formats the C declarations that the generated headers consist of. */
import type { RecordLayout } from '../../src/core/wire/field-list.ts';
import { GENERATED_NOTICE } from './help-text.ts';

/** Returns a header with the given include guard, and a blank line between its sections. */
export function formatHeaderFile(guard: string, ...sections: readonly string[]): string {
  return `/* ${GENERATED_NOTICE} */
/* clang-format off */
#ifndef ${guard}
#define ${guard}

${sections.join('\n\n')}

#endif
`;
}

/** Returns an enum. Without a name and a prefix, it is a list of constants. */
export function formatEnum(
  values: Readonly<Record<string, number>>,
  name = '',
  prefix = '',
): string {
  const rows = Object.entries(values).map(
    ([key, value]) => `\t${prefix}${toConstantCase(key)} = ${value},\n`,
  );
  return `enum ${name && `${name} `}{\n${rows.join('')}};`;
}

/** Returns `struct NAME`, its encoded size `NAME_BYTES`, `decode_NAME` and `encode_NAME`. */
export function formatRecord(layout: RecordLayout): string {
  const name = toSnakeCase(layout.name);
  const { integers, totalBytes } = layOut(layout.members);
  const reads = integers.map((each) => each.read('at'));
  const writes = integers.map((each) => each.write('at', `value.${each.name}`));
  return [
    `struct ${name} { ${integers.map((each) => `${each.declaration};`).join(' ')} };`,
    `enum { ${toConstantCase(name)}_BYTES = ${totalBytes} };`,
    formatInline(
      `struct ${name} decode_${name}(const uint8_t *at)`,
      `return (struct ${name}){${reads.join(', ')}};`,
    ),
    formatInline(`void encode_${name}(uint8_t *at, struct ${name} value)`, ...writes),
  ].join('\n');
}

// The C library defines `errno` as a macro.
const memberAliases: Readonly<Record<string, string>> = { errno: 'error' };

interface Integer {
  readonly name: string;
  readonly declaration: string;
  /** Returns the expression that reads the integer from the record at `base`. */
  read(base: string): string;
  /** Returns the statement that writes it. */
  write(base: string, value: string): string;
}

/** Assigns consecutive offsets to big-endian integers, given their sizes in bytes. */
function layOut(members: RecordLayout['members']): {
  integers: Integer[];
  totalBytes: number;
} {
  let totalBytes = 0;
  const integers = Object.entries(members).map(([key, bytes]): Integer => {
    const [name, at, bits] = [memberAliases[key] ?? toSnakeCase(key), totalBytes, 8 * bytes];
    totalBytes += bytes;
    return {
      name,
      declaration: `uint${bits}_t ${name}`,
      read: (base) => (bytes === 1 ? `${base}[${at}]` : `read_u${bits}(${base} + ${at})`),
      write: (base, value) =>
        bytes === 1 ? `${base}[${at}] = ${value};` : `write_u${bits}(${base} + ${at}, ${value});`,
    };
  });
  return { integers, totalBytes };
}

/** Returns a macro for each string. */
export function formatStrings(values: Readonly<Record<string, string>>, prefix = ''): string {
  return Object.entries(values)
    .map(([key, value]) => `#define ${prefix}${toConstantCase(key)} ${quote(value)}`)
    .join('\n');
}

/** Returns the initializer of a NULL-terminated array of strings. */
export function formatList(items: readonly string[]): string {
  return `{${[...items.map(quote), 'NULL'].join(', ')}}`;
}

/** Returns an inline function on one line. */
export function formatInline(signature: string, ...statements: readonly string[]): string {
  return `static inline ${signature} { ${statements.join(' ')} }`;
}

/** Converts `leaseMs` or `run-local` to `lease_ms` or `run_local`. */
export function toSnakeCase(name: string): string {
  return name.replaceAll(/-|(?<=[a-z])(?=[A-Z])/g, '_').toLowerCase();
}

/** Converts `leaseMs` or `run-local` to `LEASE_MS` or `RUN_LOCAL`. */
export function toConstantCase(name: string): string {
  return toSnakeCase(name).toUpperCase();
}

/** Returns a C string literal. JSON's escapes for ASCII text are also valid in C, except for that of NUL. */
export function quote(text: string): string {
  return JSON.stringify(text).replaceAll('\\u0000', '\\000');
}
