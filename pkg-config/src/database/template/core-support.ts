import { missingFeature } from '../../base/missing-feature.js';
import type { TableDefinition } from './definition.js';

/** For `snowglobe/core`: rejects a template before its first table is created, if a later request would need the full entry. */
export function rejectMissingFeatures(tables: readonly TableDefinition[]): void {
  for (const { create, recovery } of tables) {
    if (recovery !== undefined) throw missingFeature(`point-in-time recovery, which the table ${create.TableName} has`);
    if (create.VectorIndexes !== undefined) throw missingFeature(`vector indexes, which the table ${create.TableName} has`);
  }
}
