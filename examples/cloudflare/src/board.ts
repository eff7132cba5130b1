// The Durable Object of one board: its tables, its archive, its stream handler and its live queries.
import { R2Storage, type StreamEvent, type StreamEventRecord } from 'snowglobe';
import { SnowglobeObject } from 'snowglobe/cloudflare';
import { expressions } from 'snowglobe/schema';
import { type Activity, activity, type Task, tasks } from './schema';

const KEEP_ACTIVITY_SECONDS = 7 * 24 * 3600;

/** The newest 100 tasks in a state. A live query is not paginated, so it needs a limit. */
const tasksIn = (state: Task['state']) => ({
  TableName: 'Tasks',
  IndexName: 'ByState',
  ...expressions({ KeyConditionExpression: 'state = :state' }, { state }),
  ScanIndexForward: false,
  Limit: 100,
});

const recentActivity = {
  TableName: 'Activity',
  ...expressions({ KeyConditionExpression: 'feed = :feed' }, { feed: 'all' }),
  ScanIndexForward: false,
  Limit: 10,
};

/** A page chooses a query by name. It cannot send one of its own. */
const QUERIES = new Map(Object.entries({ open: tasksIn('open'), done: tasksIn('done'), activity: recentActivity }));

/** The secret of the access key `admin`. Without it, boards have no DynamoDB endpoint. */
export const adminSecret = (env: Env & { ADMIN_SECRET?: string }) => env.ADMIN_SECRET;

export class Board extends SnowglobeObject<Env> {
  static template = { Tables: [tasks, activity] };

  options() {
    const admin = adminSecret(this.env);
    return {
      // Each board can be restored from the bucket, to any second of the last 35 days.
      archive: { storage: new R2Storage(this.env.ARCHIVE) },
      ...(admin ? { credentials: { admin } } : {}),
    };
  }

  fetch(request: Request): Response {
    const query = QUERIES.get(new URL(request.url).searchParams.get('query') ?? '');
    return query === undefined ? new Response('Unknown query', { status: 404 }) : this.acceptLive(request, query);
  }

  /** Delivery is at least once. An entry depends only on its record, so a redelivery overwrites it with the same item. */
  async onStream({ Records }: StreamEvent): Promise<void> {
    const entries = Records.map(activityOf).filter((entry) => entry !== undefined);
    await Promise.all(entries.map((Item) => this.doc.put({ TableName: 'Activity', Item })));
  }
}

/** Returns undefined if the task's state is unchanged. */
function activityOf({ eventID, eventName, userIdentity, dynamodb }: StreamEventRecord): Activity | undefined {
  const { NewImage, OldImage, SequenceNumber, ApproximateCreationDateTime: time } = dynamodb;
  const text = (image: typeof NewImage, name: string) => (image?.[name] && 'S' in image[name] ? image[name].S : '');
  const state = text(NewImage, 'state');
  if (state === text(OldImage, 'state')) return undefined;
  const actions = {
    INSERT: 'Added',
    MODIFY: state === 'done' ? 'Completed' : 'Reopened',
    // Only TTL deletions have an identity.
    REMOVE: userIdentity === undefined ? 'Deleted' : 'Expired',
  } as const;
  return {
    feed: 'all',
    position: `${time}#${SequenceNumber.padStart(40, '0')}#${eventID}`,
    action: actions[eventName],
    title: text(NewImage ?? OldImage, 'title'),
    time,
    expires: time + KEEP_ACTIVITY_SECONDS,
  };
}
