/**
 * Describes the HTTP routes for hono-openapi. test/unit/dshd/http/openapi.test.ts generates
 * docs/openapi.json from these descriptions; the daemon does not serve the document.
 */
import type { MiddlewareHandler } from 'hono';
import { describeRoute, type GenerateSpecOptions, resolver } from 'hono-openapi';
import type * as v from 'valibot';
import { errorResponseSchema } from '../../core/wire/web-api.ts';

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  /** The body of a successful response. */
  readonly schema: v.GenericSchema;
  /** The media type of that body. Default: JSON. */
  readonly mediaType?: string;
  /** The meaning of each error status that is specific to the route. */
  readonly errors?: Readonly<Record<number, string>>;
}

/** Returns middleware that attaches an OpenAPI description to a route. */
export function describeOperation({
  schema,
  mediaType,
  errors,
  ...operation
}: Operation): MiddlewareHandler {
  const failures = Object.entries(errors ?? {}).map(
    ([status, meaning]) => [status, describeBody(meaning, errorResponseSchema)] as const,
  );
  return describeRoute({
    ...operation,
    responses: {
      200: describeBody('Success.', schema, mediaType),
      ...Object.fromEntries(failures),
      default: { $ref: '#/components/responses/Refused' },
    },
  });
}

function describeBody(description: string, schema: v.GenericSchema, type = 'application/json') {
  return { description, content: { [type]: { schema: resolver(schema) } } };
}

/**
 * The parts of the OpenAPI document that are common to all routes.
 *
 * @internal Only `npm run generate` uses it.
 */
export const documentation: GenerateSpecOptions['documentation'] = {
  info: {
    title: 'dshd',
    summary: 'The read-only API of the dsh daemon.',
    description:
      'Served only on loopback. The Host header must be localhost or a loopback address.',
    version: '1',
    license: { name: 'GPL-2.0-or-later', identifier: 'GPL-2.0-or-later' },
  },
  servers: [{ url: 'http://localhost:8383' }],
  components: {
    responses: {
      Refused: describeBody(
        '403: the request is cross-site. 405: the method is not GET or HEAD. ' +
          '421: the Host header names another host. 503: the daemon needs a restart.',
        errorResponseSchema,
      ),
    },
  },
};
