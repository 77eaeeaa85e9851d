import * as Sentry from '@sentry/nestjs';

/** The errors and the span origins that Sentry would have sent. */
export const reported = new Set<string>();

Sentry.init({
  dsn: 'http://key@127.0.0.1/1',
  tracesSampleRate: 1,
  transport: () => ({ send: async () => ({}), flush: async () => true }),
  beforeSend(event) {
    reported.add(`error: ${event.exception?.values?.[0]?.value}`);
    return null;
  },
})?.on('spanEnd', (span) => {
  reported.add(`span: ${Sentry.spanToJSON(span).attributes['sentry.origin']}`);
});
