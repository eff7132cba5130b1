// The application under test: its tables and rules. The model names an item `partition/id`.

export const USERS = ['ann', 'bob'];
const LISTS = [...USERS, 'team', 'club'];
/** The last two are in `Totals`, which has a number key and no sort key. */
export const PARTITIONS = [...LISTS, '10', '-0.5'];

export const partitionOf = (key) => key.split('/')[0];
export const isTask = (key) => LISTS.includes(partitionOf(key));
export const KEYS = PARTITIONS.flatMap((name) => (isTask(name) ? [0, 1, 2].map((id) => `${name}/${id}`) : [name]));

/** `{ TableName, Key }` of an item or a partition. */
export function addressOf(key) {
  const [list, id] = key.split('/');
  if (!isTask(key)) return { TableName: 'Totals', Key: { total: Number(key) } };
  return { TableName: 'Tasks', Key: { list, ...(id && { id: Number(id) }) } };
}

/** The inverse, for plain values and for DynamoDB JSON. */
export function nameOf({ list, id, total }) {
  if (total !== undefined) return String(Number(total.N ?? total));
  return id === undefined ? (list.S ?? list) : `${list.S ?? list}/${Number(id.N ?? id)}`;
}

const TYPES = { list: 'S', id: 'N', total: 'N', label: 'S' };
const schemaOf = (names) => names.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }));

const tableOf = (TableName, keys, hasIndex) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: schemaOf(keys),
  AttributeDefinitions: (hasIndex ? [...keys, 'label'] : keys).map((name) => ({
    AttributeName: name,
    AttributeType: TYPES[name],
  })),
  ...(hasIndex && {
    GlobalSecondaryIndexes: [{ IndexName: 'ByLabel', KeySchema: schemaOf(['label']), Projection: { ProjectionType: 'ALL' } }],
  }),
});

export const templateOf = (version) => [tableOf('Tasks', ['list', 'id'], true), tableOf('Totals', ['total'], version > 1)];

/** What `authorize` returns. Write access to `club` depends on an item, so one write can grant it to the next. */
export function accessOf(state, user, partition) {
  const grant = `${user} ${partition}`;
  if (grant in state.grants) return state.grants[grant];
  return partition === 'club' && state.items[`${user}/0`] === undefined ? 'read' : 'write';
}

export function permits(state, user, partition, isWrite) {
  const access = accessOf(state, user, partition);
  return access === 'write' || (access === 'read' && !isWrite);
}

/** The rule of `validate`. It needs both images, so stale ones give another result. */
export const isValidChange = (oldItem, newItem) => (newItem === undefined ? oldItem?.n !== 1 : newItem.n !== 3);

export const showItem = (item) =>
  item === undefined ? '-' : `${item.n}:${item.trail}${item.padding ? '+' : ''}${item.stamp ? '!' : ''}`;

export const showItems = (items, keys = KEYS) =>
  keys.flatMap((key) => (items[key] ? `${key}=${showItem(items[key])}` : [])).join(' ');

export const byName = (items) => Object.fromEntries(items.map((item) => [nameOf(item), item]));
