/** Lets end-to-end tests shorten the timers that take minutes, instead of sitting through them. */

/**
 * The factor for the delays of dormancy and of the login backoff: DSH_TEST_TIME_SCALE, or 1. It does
 * not apply to a command's lease, which has its own option.
 */
export const TIME_SCALE = Number(process.env['DSH_TEST_TIME_SCALE']) || 1;
