/** An exponential backoff, in milliseconds. */
export interface Backoff {
  readonly first: number;
  readonly max: number;
}

/** The wait before a retry that follows `retries` earlier ones. */
export const backoffMs = ({ first, max }: Backoff, retries: number): number => Math.min(first * 2 ** retries, max);
