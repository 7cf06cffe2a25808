const first = 400;
const most = 15_000;
const againMin = 300;

/**
 * backoff returns the delay in milliseconds before retry n, counting from 1. The delay doubles up to a limit and is
 * jittered within its upper half, so that the listeners of a failed node do not reconnect all at once. `random` is
 * uniform in [0, 1).
 */
export function backoff(attempt: number, random: number): number {
  return spread(Math.min(most, first * 2 ** Math.max(0, attempt - 1)), random);
}

/**
 * restartDelay returns the delay in milliseconds before polling an unavailable node that has no alternative. The delay
 * is about 3 % of the downtime so far, between 0.3 and 15 s before jitter, so clients reconnect soon after a restart.
 */
export function again(away: number, random: number): number {
  return spread(Math.min(most, Math.max(againMin, away / 32)), random);
}

function spread(whole: number, random: number): number {
  return Math.round(whole * (0.5 + random / 2));
}
