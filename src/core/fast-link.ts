/** Defines which links count as fast, for placement, compression and the notices about delays. */

/** The highest RTT of a _fast_ link. Smaller differences are noise, and placement ignores them. */
export const FAST_RTT_MS = 3;
