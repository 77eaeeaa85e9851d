/** `@microcluster/nest/openapi`: OpenAPI documents for a daemon. Only this entry point needs `@nestjs/swagger`. */
export {
  openApiDocument,
  type OpenApiDocumentOptions,
} from '../core-api/openapi/describe-listener.js';
export type * from '../core-api/openapi/openapi-document.js';
export { serveOpenApi, type ServeOpenApiOptions } from '../core-api/openapi/serve-openapi.js';
export type { JsonSchema } from '../core-api/openapi/wire-schema.js';
