/** Generates the C codecs of the field lists (`src/core/wire/field-list.ts`). */
import { commandFields } from '../../src/core/wire/command.ts';
import {
  descriptorFields,
  pathFields,
  pathSources,
  wordRoles,
} from '../../src/core/wire/command-facts.ts';
import {
  FIELD_HEADER_BYTES,
  FIELD_NUMBER_BYTES,
  type FieldSpec,
  type FieldTable,
} from '../../src/core/wire/field-list.ts';
import { JOB_FRAME_SOCKET, jobReportFields, outcomeKinds } from '../../src/core/wire/job-frames.ts';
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
    ...formatTable('path', pathFields),
    ...formatTable('descriptor', descriptorFields),
    ...formatTable('jobReport', jobReportFields),
    `#define JOB_FRAME_SOCKET "${JOB_FRAME_SOCKET}"`,
    formatEnum(outcomeKinds, 'outcome_kind', 'OUTCOME_'),
    formatEnum(pathSources, 'path_source', 'PATH_SOURCE_'),
    formatEnum(wordRoles, 'word_role', 'WORD_ROLE_'),
  );
}

/** Returns a header with a struct for the table `LISTFields`, and its decoder. */
export function formatFieldDecoder(list: string, table: FieldTable): string {
  const struct = toSnakeCase(list);
  const members = Object.entries(table).map(([name, spec]) =>
    formatMember(toSnakeCase(name), spec),
  );
  return formatHeaderFile(
    `DSH_${toConstantCase(list)}_GENERATED_H`,
    '#include "field-reader.h"',
    `/* \`${list}Fields\` in src/core/wire describes the members. Each array ends with a zeroed element. */
struct ${struct} {
${members.map((each) => `\t${each.declaration}\n`).join('')}\t/* Owns the strings and arrays. */
\tstruct arena arena;
};`,
    `static inline void read_${struct}_fields(struct field_reader *from, struct ${struct} *to)
{
${members.map((each) => (each.setup ? `\t${each.setup}\n` : '')).join('')}\twhile (read_field(from)) switch (from->tag) {
${members.map((each) => `\t${each.switchCase}\n`).join('')}\t}
}`,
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
      `void put_${toSnakeCase(list)}_${toSnakeCase(name)}(struct buffer *to, ${parameters})`,
      body,
    );
  });
  return [
    `/* The fields of \`${list}Fields\` in src/core/wire, where they are described. */`,
    ...fields.flatMap(([, { type }]) => (typeof type === 'object' ? [formatRecord(type)] : [])),
    formatEnum(
      { ...tagsByName, count: Math.max(...tags) + 1 },
      `${toSnakeCase(list)}_tag`,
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
  if (type === 'text' || type === 'string') {
    return ['const char *value', `put_text(to, ${tag}, value);`];
  }
  if (type === 'bytes') {
    return ['const void *value, size_t length', `put_bytes(to, ${tag}, value, length);`];
  }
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

function formatMember(
  name: string,
  spec: FieldSpec,
): { declaration: string; setup?: string; switchCase: string } {
  const { cType, value, condition } = describeValue(spec);
  const toCase = (body: string): string =>
    `case ${spec.tag}: ${condition ? `if (${condition}) { ${body} }` : body} break;`;
  if (spec.isRepeated) {
    const count = `${name.replace(/s$/, '')}_count`;
    return {
      declaration: `${cType}*${name}; size_t ${count};`,
      setup: `to->${name} = arena_allocate(&to->arena, from->counts[${spec.tag}] + 1, sizeof *to->${name});`,
      switchCase: toCase(`to->${name}[to->${count}++] = ${value};`),
    };
  }
  // An absent flag is false, and an absent string is NULL.
  const needsPresence = spec.default === undefined && spec.type !== 'flag' && cType !== 'char *';
  return {
    declaration: `${cType}${name};${needsPresence ? ` bool has_${name};` : ''}`,
    ...(spec.default ? { setup: `to->${name} = ${JSON.stringify(spec.default)};` } : {}),
    switchCase: toCase(`to->${name} = ${value};${needsPresence ? ` to->has_${name} = true;` : ''}`),
  };
}

/** Returns a value's C type, the expression that reads it, and the condition under which it is valid. */
function describeValue({ type, max }: FieldSpec): {
  cType: string;
  value: string;
  condition?: string;
} {
  if (type === 'text' || type === 'string') {
    return { cType: 'char *', value: 'get_field_string(from)' };
  }
  if (type === 'bytes') return { cType: 'struct field_value ', value: 'from->value' };
  if (typeof type === 'object') {
    const record = toSnakeCase(type.name);
    const condition = `from->value.length == ${toConstantCase(record)}_BYTES`;
    return { cType: `struct ${record} `, value: `decode_${record}(from->value.bytes)`, condition };
  }
  const value = 'read_u64(from->value.bytes)';
  const condition = `is_number_field(from, ${max ?? 'UINT64_MAX'})`;
  if (type === 'flag') return { cType: 'bool ', value: `${value} == 1`, condition };
  if (max === undefined || max >= 2 ** 32) return { cType: 'uint64_t ', value, condition };
  const cType = max < 2 ** 31 ? 'int' : 'uint32_t';
  return { cType: `${cType} `, value: `(${cType})${value}`, condition };
}
