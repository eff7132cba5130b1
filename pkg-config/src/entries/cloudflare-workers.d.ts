// The part of Cloudflare's types that the entry needs. Applications compile against the real ones.
declare module 'cloudflare:workers' {
  export abstract class DurableObject<Env = unknown> {
    protected env: Env;
    constructor(ctx: unknown, env: Env);
  }
}
