// The bundle behind `snowglobe/cloudflare/client`, and `snowglobe/kv` in a Worker. Nothing that it imports may lead to the engine.

export { DatabaseClosedError } from '../../../base/errors.js';
export { connect } from './connection.js';
