/** Generates the C codecs of the field lists (`src/core/wire/field-list.ts`). */
import { commandFields } from '../../src/core/wire/command.ts';
import {
  FIELD_HEADER_BYTES,
  FIELD_NUMBER_BYTES,
  type FieldSpec,
  type FieldTable,
} from '../../src/core/wire/field-list.ts';
import { requestFields } from '../../src/core/wire/request.ts';
import {
  formatEnum,
  formatHeaderFile,
  formatInline,
  formatRecord,
  toConstantCase,
  toSnakeCase,
} from './c-syntax.ts';

/** Returns the contents of `native/common/fields.generated.h`. */
export function formatFieldEncoders(): string {
  return formatHeaderFile(
    'DSH_FIELDS_GENERATED_H',
    '#include <stdbool.h>\n\n#include "bytes.h"\n#include "fields.h"',
    formatEnum({ FIELD_HEADER_BYTES, FIELD_NUMBER_BYTES }),
    ...formatTable('command', commandFields),
    ...formatTable('request', requestFields),
  );
}

/** Returns a table's records, its tags, and a function `put_LIST_FIELD` that appends one value of a field. */
function formatTable(list: string, table: FieldTable): string[] {
  const fields = Object.entries(table);
  const tags = fields.map(([, { tag }]) => tag);
  if (new Set(tags).size < tags.length) throw new Error(`two ${list} fields have the same tag`);
  const tagsByName = Object.fromEntries(fields.map(([name, { tag }]) => [name, tag]));
  const encoders = fields.map(([name, spec]) => {
    const [parameters, body] = formatEncoder(spec);
    return formatInline(
      `void put_${list}_${toSnakeCase(name)}(struct buffer *to, ${parameters})`,
      body,
    );
  });
  return [
    `/* The fields of \`${list}Fields\` in src/core/wire, where they are described. */`,
    ...fields.flatMap(([, { type }]) => (typeof type === 'object' ? [formatRecord(type)] : [])),
    formatEnum(
      { ...tagsByName, count: Math.max(...tags) + 1 },
      `${list}_tag`,
      `${toConstantCase(list)}_TAG_`,
    ),
    encoders.join('\n'),
  ];
}

function formatEncoder({
  tag,
  type,
  default: fallback,
}: FieldSpec): [parameters: string, body: string] {
  if (type === 'flag') return ['bool value', `if (value) put_number(to, ${tag}, 1);`];
  if (type === 'text' || type === 'string')
    return ['const char *value', `put_text(to, ${tag}, value);`];
  if (type === 'bytes')
    return ['const void *value, size_t length', `put_bytes(to, ${tag}, value, length);`];
  if (type === 'number') {
    const condition = fallback === undefined ? '' : `if (value != ${fallback}) `;
    return ['uint64_t value', `${condition}put_number(to, ${tag}, value);`];
  }
  const record = toSnakeCase(type.name);
  return [
    `struct ${record} value`,
    `uint8_t at[${toConstantCase(record)}_BYTES]; encode_${record}(at, value); put_bytes(to, ${tag}, at, sizeof at);`,
  ];
}
