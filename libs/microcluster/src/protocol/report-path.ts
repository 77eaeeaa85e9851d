/** The endpoint of a member's report. Go members respond with 404. */
export const REPORT_PATH = '/core/internal/report';
