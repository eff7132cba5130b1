// A hash of everything that a run has done to a simulated shared store. Equal digests are evidence that a refactoring has kept the behaviour.

import { createHash } from 'node:crypto';

const DIGITS = 16;

/** Undefined unless `MODEL_DIGESTS` is set. */
let hash;

export function beginDigest() {
  hash = process.env.MODEL_DIGESTS ? createHash('sha256') : undefined;
}

/** `fields` describe an event, and `value` is what it has stored. */
export function addToDigest(fields, value = '') {
  hash?.update(JSON.stringify([...fields, value.length])).update(value);
}

export function endDigest(trace) {
  addToDigest(trace);
  const digest = hash?.digest('hex').slice(0, DIGITS);
  hash = undefined;
  return digest;
}
