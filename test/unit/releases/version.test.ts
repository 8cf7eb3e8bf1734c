/**
 * Tests that the version rises with every change of a stored format or protocol. That order is what
 * keeps an older build from replacing a newer one. See "Upgrades" in CONTRIBUTING.md.
 */
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { toJsonSchema } from '@valibot/to-json-schema';
import type * as v from 'valibot';
import { expect, test } from 'vitest';
import { TRANSPORT_PREAMBLE } from '../../../src/core/names.ts';
import { PROTOCOL_VERSION } from '../../../src/core/wire/frame.ts';
import { requestSchema } from '../../../src/core/wire/job-service.ts';
import { encodeVersion, PACKET_VERSION } from '../../../src/core/wire/packet.ts';
import { HANDOVER_VERSION } from '../../../src/handover/protocol.ts';
import { migrations } from '../../../src/job-service/database.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { recordFormats } from '../../fixtures/releases/formats.ts';

/** For each format and protocol: its number if it has one, and a digest of its definition. */
type Formats = Record<string, { readonly number?: number; readonly digest?: string }>;

const path = `${projectDirectory}/test/fixtures/releases/versions.json`;
const read = (name: string): string => readFileSync(`${projectDirectory}/${name}`, 'utf8');
const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 12);
const describeSchema = (schema: v.GenericSchema): string =>
  digestOf(toJsonSchema(schema, { errorMode: 'ignore' }));

const current: Formats = {
  ...Object.fromEntries(
    Object.entries(recordFormats).map(([kind, { format, schema }]) => [
      `${kind} record`,
      { number: format, digest: describeSchema(schema) },
    ]),
  ),
  'job database': { number: migrations.length, digest: digestOf(migrations) },
  'job service': { digest: describeSchema(requestSchema) },
  packets: { number: PACKET_VERSION },
  frames: { number: PROTOCOL_VERSION },
  'wire fixtures': { digest: digestOf(read('test/fixtures/wire/stored/SHA256SUMS')) },
  transport: { number: Number(/\d+/.exec(TRANSPORT_PREAMBLE)![0]) },
  files: { number: Number(/FILES_VERSION = (\d+)/.exec(read('native/fs/wire/wire.h'))![1]) },
  handover: { number: HANDOVER_VERSION },
};

const versions: Record<string, Formats> = JSON.parse(readFileSync(path, 'utf8'));
if (process.env['STORE_FIXTURES']) {
  versions[DSH_VERSION] ??= current;
  writeFileSync(path, `${JSON.stringify(versions, undefined, 2)}\n`);
}

test('the formats and protocols are those that were stored for this version', () => {
  const advice = 'raise the version in package.json, and run npm run generate';
  expect(current, advice).toEqual(versions[DSH_VERSION]);
});

test('the versions ascend, and this one is the last', () => {
  const names = Object.keys(versions);
  expect(names).toEqual(names.toSorted((one, other) => encodeVersion(one) - encodeVersion(other)));
  expect(names.at(-1)).toBe(DSH_VERSION);
});

test('a format has one definition under each of its numbers', () => {
  const numbered = Object.values(versions)
    .flatMap((formats) => Object.entries(formats))
    .filter(([, { number }]) => number !== undefined);
  for (const [format, uses] of Map.groupBy(numbered, ([name, { number }]) => `${name} ${number}`)) {
    expect(new Set(uses.map(([, { digest }]) => digest)).size, format).toBe(1);
  }
});
