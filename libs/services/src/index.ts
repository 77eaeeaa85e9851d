/** `@microcluster/services`: the error that all services share. Each service has its own entry point. */
export { isServiceError, ServiceError, type ServiceErrorCode } from './common/service-error.js';
