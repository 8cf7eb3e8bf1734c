/** Defines which links count as fast, for placement, compression and the notices about delays. */

/** A link with at most this RTT is _fast_. Smaller differences are noise, and placement ignores them. */
export const FAST_RTT_MS = 3;
