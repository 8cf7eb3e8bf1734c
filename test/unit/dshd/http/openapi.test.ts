/** Generates docs/openapi.json from the routes, and checks that it is current. */
import { generateSpecs } from 'hono-openapi';
import { expect, test } from 'vitest';
import { documentation } from '../../../../src/dshd/http/openapi.ts';
import { createApiRoutes, type RouteSources } from '../../../../src/dshd/http/routes.ts';

test('docs/openapi.json is up to date (npm run generate)', async () => {
  // No handler runs, so the routes need no data.
  const document = await generateSpecs(createApiRoutes({} as RouteSources), { documentation });
  const text = `${JSON.stringify(document, undefined, 2)}\n`;
  await expect(text).toMatchFileSnapshot('../../../../docs/openapi.json');
});
