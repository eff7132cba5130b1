// Undoes the deletion of a table or an index: creates it again, and then restores the settings that were deleted with it.
import { type Backend, type Document, isRefusal, ServiceError } from '../../backend/backend.js';
import type { TableDescription } from '../../data/table.js';
import { sentenceOf } from '../../state/notices.js';
import { call, withDeadline } from '../../state/requests.js';
import { readTable } from '../../state/tables.js';
import type { Undo } from '../../state/undo-history.js';
import { isRejection, type Writer } from '../../state/writer.js';
import { scalingOf } from './capacity/now.js';

/** A setting of something deleted. Without `restore`, the console cannot restore it. */
export interface Setting {
  readonly name: string;
  readonly restore?: (writer: Writer) => Promise<unknown>;
}

export function settingBy(name: string, operation: string, input: Document): Setting {
  return { name, restore: (writer) => writer.change(operation, input) };
}

/** The auto scaling and Contributor Insights settings of a table, or of one of its GSIs. */
export async function scalingAndInsightsOf(
  region: Backend,
  { TableName, ProvisionedThroughput }: TableDescription,
  IndexName: string | undefined,
): Promise<readonly Setting[]> {
  const of = { TableName, ...(IndexName !== undefined && { IndexName }) };
  const suffix = IndexName === undefined ? '' : ` of ${IndexName}`;
  const [scaling, { ContributorInsightsStatus, ContributorInsightsMode }] = await Promise.all([
    scalingSetting(region, TableName, IndexName, `Auto scaling${suffix}`),
    known(call('DescribeContributorInsights', of, region), {}),
  ]);
  const insights = { ...of, ContributorInsightsAction: 'ENABLE', ContributorInsightsMode };
  const settings: (Setting | false | undefined)[] = [
    // An on-demand table can have policies too, but they have no effect.
    (scaling?.restore !== undefined || Boolean(ProvisionedThroughput?.ReadCapacityUnits)) && scaling,
    ContributorInsightsStatus === 'ENABLED' &&
      settingBy(`Contributor Insights${suffix}`, 'UpdateContributorInsights', insights),
  ];
  return settings.filter((setting) => !!setting);
}

async function scalingSetting(
  region: Backend,
  TableName: string,
  IndexName: string | undefined,
  name: string,
): Promise<Setting | undefined> {
  const unreadable = { name: `${name}, if it had any` };
  if (!region.features.metrics) return unreadable;
  try {
    const saved = await withDeadline(region, async () => region.saveScaling?.(TableName, IndexName));
    if (saved !== undefined)
      return saved.length === 0 ? undefined : { name, restore: (writer) => writer.restoreScaling(saved) };
  } catch (error) {
    if (!isRejection(error)) throw error;
    return isRefusal(error, 'AccessDeniedException') ? unreadable : undefined;
  }
  const { read, write } = await scalingOf(region, TableName, IndexName);
  return (read ?? write) && { name, restore: (writer) => writer.autoscale({ TableName, IndexName, read, write }) };
}

interface Recreation {
  readonly table: string;
  /** What is created, such as `the index ByGenre`. */
  readonly name: string;
  readonly create: (writer: Writer) => Promise<unknown>;
  readonly settings: readonly Setting[];
}

/** After a failed connection, the next attempt continues with the step that failed. */
export function undoByRecreating({ table, name, create, settings }: Recreation): Undo {
  let isCreated = false;
  const pending = new Set(settings);
  const missing: string[] = [];
  return async (writer) => {
    if (!isCreated) await create(writer);
    isCreated = true;
    for (const setting of pending) {
      if (setting.restore === undefined) missing.push(`${setting.name}: the console cannot restore it`);
      await setting.restore?.(writer).catch((error: unknown) => {
        if (writer.region.endpoint !== undefined && !isRejection(error)) throw error;
        missing.push(`${setting.name}: ${sentenceOf(error)}`);
      });
      pending.delete(setting);
    }
    await readTable(table);
    if (missing.length === 0) return { kind: 'done', text: `Restored ${name}` };
    return { kind: 'problem', text: `Restored ${name}, but not all of its settings`, list: missing };
  };
}

/** What is answered, or else nothing where it is refused: whoever may not read a setting cannot set it again either. */
export async function known<Answer>(answer: Promise<Answer>, nothing: Answer): Promise<Answer> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ServiceError) return nothing;
    throw error;
  }
}
