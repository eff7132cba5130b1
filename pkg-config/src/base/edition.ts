// Which bundle this code is in. The bundles of `snowglobe/core` are built from the same sources with these constants replaced, so the
// bundler removes the branches that they rule out. "The core entry" in docs/internals/build.md says where they may be tested.

/** True in `snowglobe/core`. */
export const isCore: boolean = false;

/** True in the bundle of `snowglobe/core` for browsers, which has no directories and no Durable Objects. */
export const isPageBuild: boolean = false;

/** False in `snowglobe/connect`, which is otherwise built like the bundle for browsers. */
export const hasEngine: boolean = true;
