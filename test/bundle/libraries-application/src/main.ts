import './instrument.js';

// Sentry instruments only the modules that load after it has started.
await import('./daemon.js');
