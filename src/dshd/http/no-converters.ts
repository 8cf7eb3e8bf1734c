/**
 * Replaces the JSON Schema converters of hono-openapi with a stub in the bundle
 * (rolldown.config.mjs). The converters import zod and other optional libraries, and only the
 * generator of docs/openapi.json needs them.
 */
function unavailable(): never {
  throw new Error('the JSON Schema converters are not bundled');
}

export { unavailable as loadVendor, unavailable as toJsonSchema, unavailable as toOpenAPISchema };
