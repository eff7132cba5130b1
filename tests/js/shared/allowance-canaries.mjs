// A canary for each term of the allowance, in the format of model/patches.mjs. Import it before the package.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { host } from '../model/host.mjs';
import { installPatches, switches } from '../model/patches.mjs';

const canary = (file, find, replace) => ({ file: `database/shared-log/${file}.js`, find, replace });
const figure = (find, value) => canary('allowance', find, `(CANARY ? ${value} : $&)`);

const CANARIES = {
  'the total': canary('allowance', 'get #isSpent() {', '$& if (CANARY) return false;'),
  'the renewal': canary('allowance', 'Math.min(SUPABASE.renewalMs,', 'CANARY ? Infinity : $&'),
  'the end of the limit': figure('SUPABASE.lifeMs', 'Infinity'),
  'the pause': canary('allowance', 'CLEANUP_PAUSE_MS : 0', '(CANARY ? 0 : CLEANUP_PAUSE_MS) : 0'),
  'the cost of a sweep': canary('sweeps', 'if (rows > 0)', 'if (CANARY) session.resumeTtl(); else $&'),
  'the cost of a backfill': canary('committer', 'COST.backfill', 'CANARY ? 0 : $&'),
  'the cost of a checkpoint': canary('committer', 'COST.checkpoint(', 'CANARY ? 0 : $&'),
  'the pause of a backfill': canary('rounds', 'get #pausesBackfills() {', '$& if (CANARY) return false;'),
  'the exemption of an upgrade': canary('rounds', '!this.#isUpgrading', '(CANARY || $&)'),
  'the parts of a backfill with few rows': canary('engines', 'job.meterBackfills()', 'CANARY || $&'),
  'the exemption of an opening': canary('rounds', 'continueBackfills() {', '$& if (CANARY) return;'),
  'the wait of an overdue checkpoint': canary(
    'rounds',
    '&& !store.allowance.isSuspended',
    '&& (CANARY || !store.allowance.isSuspended)',
  ),
  'the slices under a total': canary('sweeps', '!this.#allowance.hasCpuTotal', '(CANARY || $&)'),
  'the deferral': canary('allowance', 'defersCheckpoint(engine) {', '$& if (CANARY) return false;'),
  'the lag that ends a deferral': figure('mergeLag < DEFERRAL_LAG', 'true'),
  'the log that ends a deferral': figure('logLoad === 0', 'true'),
  'the debt that prevents a deferral': {
    patches: [
      figure('!Number.isNaN(engine.cleanupDue())', 'false'),
      canary('committer', 'Number.isNaN(engine.cleanupDue())', 'CANARY || $&'),
    ],
  },
  'the checkpoint after a wrong deferral': canary('committer', 'if (isOverdue)', 'if (isOverdue && !CANARY)'),
  'the priority of a cleanup': canary(
    'upkeep',
    'get #dueInMs() {',
    '$& if (CANARY && this.host.isHealthy() && this.store.allowance.hasCpuTotal && this.host.loaded().engine.isBackfilling()) return NEVER;',
  ),
  'the paced steps': figure('this.#fullSteps <= PACED_STEPS', 'false'),
  'the end of the paced steps': canary('allowance', 'this.#fullSteps += 1;', 'if (!CANARY) $&'),
  'the small steps': canary('allowance', 'allowsSmallStep(bytes) {', '$& if (CANARY) return false;'),
  'the size of the small steps': figure('bytes < SMALL_CLEANUP_BYTES', 'true'),
  'the need for a binding': figure('isBinding || !this.#isWorker', 'true'),
  'the steps of a call': figure('this.#spent < WORKER.steps', 'true'),
  'the renewal by a call': canary('rounds', 'this.store.allowance.renew();', 'if (!CANARY) $&'),
  'the rows of a call': canary('sweeps', 'this.#isLimited ? SWEEP_ROWS', '!CANARY && $&'),
  'the cold start': figure('WORKER.coldMs', '0'),
};

/** A debt of a Worker's 12 steps would need hundreds of megabytes. */
export const WORKER_STEPS = 2;
const LOWER_LIMIT = canary('allowance', 'steps: 12', `steps: ${WORKER_STEPS}`);

assert.deepEqual([...installPatches({ ...CANARIES, LOWER_LIMIT })], []);

/** Tests that `run` passes on the model's clock, and that it fails an assertion without each of the `terms`. */
export function testTerms(name, terms, run) {
  test(name, async (t) => {
    await host.until(run(t));
    for (const term of terms) {
      assert.ok(term in CANARIES, term);
      switches.canary = term;
      const failed = host.until(run(t)).finally(() => (switches.canary = undefined));
      await assert.rejects(failed, assert.AssertionError, `it passes without ${term}`);
    }
  });
}
