/** Generates the C definitions of the frame protocol (`src/core/wire/frame.ts`). */
import { SHORT_LEASE_MS } from '../../src/agent/transport/leases.ts';
import { failureReasons } from '../../src/core/outcome.ts';
import { NICE_OFFSET } from '../../src/core/wire/command.ts';
import type { RecordLayout } from '../../src/core/wire/field-list.ts';
import { fileKinds, REPORT_PATH_BYTES_MAX, reportHeader } from '../../src/core/wire/file-report.ts';
import {
  CANCEL_SIGNAL,
  CLIENT_JOB,
  DEFAULT_GRACE_MS,
  DATA_BYTES_MAX,
  FIRST_INHERITED_STREAM,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
  type FrameLayout,
  frameTypes,
  HEARTBEAT_MS,
  LEASE_SLACK_MS,
  leaseGrace,
  MESSAGE_BYTES_MAX,
  PROTOCOL_VERSION,
  SPOOL_BYTES_MAX,
  STREAM_MAX,
  STREAM_WINDOW_BYTES,
  TERMINAL_MODES_BYTES,
} from '../../src/core/wire/frame.ts';
import { endpointFlags } from '../../src/core/wire/sockets.ts';
import { formatEnum, formatHeaderFile, formatRecord, quote, toConstantCase } from './c-syntax.ts';

const constants = {
  PROTOCOL_VERSION,
  CANCEL_SIGNAL,
  CLIENT_JOB,
  DEFAULT_GRACE_MS,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
  DATA_BYTES_MAX,
  MESSAGE_BYTES_MAX,
  TERMINAL_MODES_BYTES,
  STREAM_WINDOW_BYTES,
  FIRST_INHERITED_STREAM,
  STREAM_MAX,
  SPOOL_BYTES_MAX,
  HEARTBEAT_MS,
  LEASE_SLACK_MS,
  SHORT_LEASE_MS,
  NICE_OFFSET,
  REPORT_PATH_BYTES_MAX,
  REPORT_KIND_COUNT: Object.keys(fileKinds).length,
  FAILURE_REASON_MAX: Math.max(...Object.values(failureReasons)),
};

/** Returns the contents of `native/common/frames.generated.h`. */
export function formatFrames(): string {
  const layouts = Object.entries<FrameLayout>(frameTypes);
  const codes = Object.fromEntries(layouts.map(([type, { code }]) => [type, code]));
  // C reads and writes a single byte, such as a stream number, directly.
  const records = layouts
    .filter(([, layout]) => countIntegerBytes(layout) > 1)
    .map(([type, layout]) => formatRecord({ name: `${type}-frame`, members: getIntegers(layout) }));
  return formatHeaderFile(
    'DSH_FRAMES_GENERATED_H',
    '#include "bytes.h"',
    '/* The files in src/core/wire describe these definitions. */',
    formatEnum(constants),
    formatEnum(leaseGrace, '', 'LEASE_GRACE_'),
    formatEnum(codes, 'frame_type', 'FRAME_'),
    formatEnum(failureReasons, 'failure_reason', 'FAILURE_'),
    formatEnum(endpointFlags, 'endpoint_flag', 'ENDPOINT_'),
    formatEnum(fileKinds, 'report_kind', 'REPORT_'),
    formatRecord(reportHeader),
    '/* The integers at the start of each payload. */',
    ...records,
    ['#define FRAME_PAYLOAD_RULES', ...layouts.map(formatRule)].join(' \\\n\t'),
  );
}

function countIntegerBytes(layout: FrameLayout): number {
  return Object.values(getIntegers(layout)).reduce((sum, bytes) => sum + bytes, 0);
}

function getIntegers({ fields }: FrameLayout): RecordLayout['members'] {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, kind]) =>
      typeof kind === 'number' ? [[name, kind]] : [],
    ),
  );
}

/** Returns the initializer of a `struct payload_rule` (`native/common/frame.c`). */
function formatRule([type, layout]: [string, FrameLayout]): string {
  const last = Object.values(layout.fields).at(-1);
  const defaultMax = last === 'text' ? MESSAGE_BYTES_MAX : FRAME_PAYLOAD_BYTES_MAX;
  const restBytes = layout.restBytes ?? [0, typeof last === 'string' ? defaultMax : 0];
  const [min, max] = restBytes.map((bytes) => countIntegerBytes(layout) + bytes);
  return `[FRAME_${toConstantCase(type)}] = {${quote(type)}, ${min}, ${max}, ${'stream' in layout.fields}},`;
}
