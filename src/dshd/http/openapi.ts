/**
 * Describes the routes for hono-openapi. test/unit/dshd/http/openapi.test.ts generates docs/reference/openapi.json
 * from these descriptions; the daemon does not serve the document.
 */
import type { MiddlewareHandler } from 'hono';
import { describeRoute, type GenerateSpecOptions, resolver } from 'hono-openapi';
import type * as v from 'valibot';
import { refusedAnswerSchema } from '../../core/wire/web-api.ts';

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  /** The body of a successful response. */
  readonly schema: v.GenericSchema;
  /** Its media type; JSON by default. */
  readonly type?: string;
  /** The meaning of each error status that is specific to the route. */
  readonly errors?: Readonly<Record<number, string>>;
}

export function describe({ schema, type, errors, ...operation }: Operation): MiddlewareHandler {
  const failures = Object.entries(errors ?? {}).map(
    ([status, meaning]) => [status, describeBody(meaning, refusedAnswerSchema)] as const,
  );
  return describeRoute({
    ...operation,
    responses: {
      200: describeBody('Success.', schema, type),
      ...Object.fromEntries(failures),
      default: { $ref: '#/components/responses/Refused' },
    },
  });
}

function describeBody(description: string, schema: v.GenericSchema, type = 'application/json') {
  return { description, content: { [type]: { schema: resolver(schema) } } };
}

export const documentation: GenerateSpecOptions['documentation'] = {
  info: {
    title: 'dshd',
    summary: 'The read-only API of the dsh daemon.',
    description:
      'Served only on loopback. The Host header must be localhost or a loopback address. See docs/reference/http.md.',
    version: '1',
    license: { name: 'GPL-2.0-or-later', identifier: 'GPL-2.0-or-later' },
  },
  servers: [{ url: 'http://localhost:8383' }],
  components: {
    responses: {
      Refused: describeBody(
        '403: a page of another site sent the request. 405: the method is not GET or HEAD. ' +
          '421: the Host header names another host. 503: the daemon is stopping, or needs a restart.',
        refusedAnswerSchema,
      ),
    },
  },
};
