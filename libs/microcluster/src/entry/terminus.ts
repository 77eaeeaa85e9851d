/** `@microcluster/nest/terminus`: a health indicator. Only this entry point needs `@nestjs/terminus`. */
export { MicroclusterHealthIndicator } from '../operations/health/microcluster.health-indicator.js';
