/**
 * Replaces the JSON Schema converters of hono-openapi in the bundle (rolldown.config.mjs). Only the
 * generator of docs/reference/openapi.json needs them, and they import zod and other optional libraries.
 */
function unavailable(): never {
  throw new Error('the JSON Schema converters are not bundled');
}

export { unavailable as loadVendor, unavailable as toJsonSchema, unavailable as toOpenAPISchema };
