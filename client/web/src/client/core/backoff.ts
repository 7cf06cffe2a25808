const firstMs = 400;
const maxMs = 15_000;
const restartMinMs = 300;

/**
 * backoff returns the delay in milliseconds before retry n, counting from 1. The delay doubles up to a limit and is
 * jittered within its upper half, so that the listeners of a failed node do not reconnect all at once. `random` is
 * uniform in [0, 1).
 */
export function backoff(attempt: number, random: number): number {
  return jitter(Math.min(maxMs, firstMs * 2 ** Math.max(0, attempt - 1)), random);
}

/**
 * restartDelay returns how many milliseconds a client waits before it polls an unavailable node again, when it has no
 * other node to use. The delay is about 3 % of the downtime so far, between 0.3 and 15 s before jitter, so that clients
 * reconnect soon after a restart.
 */
export function restartDelay(downMs: number, random: number): number {
  return jitter(Math.min(maxMs, Math.max(restartMinMs, downMs / 32)), random);
}

function jitter(ms: number, random: number): number {
  return Math.round(ms * (0.5 + random / 2));
}
