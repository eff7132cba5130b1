// Random items in DynamoDB JSON, biased to what a browser's fields and JSON can change.

const CHUNKS = [
  ...['a', 'word', ' ', '  ', '5', 'é', '😀', '漢', '"', "'", '\\', '\\n', '\\u0041', '<b>', '&amp;', '{"N": "1"}'],
  ...['\r', '\n', '\r\n', '\r\n', '\t', '\0', '\x1b', '\x7f', '\x85', '\xa0', '\u200b', '\u2028', '\u202e', '\ufeff', '\ufffd'],
  ...['‹', '›', '‹CR›', '‹U+0041›', '‹U+2039›'],
];
const NAMES = ['N', 'S', 'M', 'B', 'SS', '0', 'a.b', 'constructor', '__proto__'];
/** As the database returns them. */
const NUMBERS = ['0', '-1', '0.1', '9007199254740993', '-0.12345678901234567890123456789012345678', '9'.repeat(38)];

const some = ({ below }, make, least = 0) => Array.from({ length: least + below(4) }, make);

export const awkwardText = (random) => some(random, () => random.pick(CHUNKS), 1).join('');
export const awkwardNumber = ({ pick }) => pick(NUMBERS);
export const awkwardBinary = (random) => Buffer.from(some(random, () => random.below(256), 1)).toString('base64');

const MEMBERS = { S: awkwardText, N: awkwardNumber, B: awkwardBinary };

function awkwardValue(random, depth) {
  const type = random.pick(['S', 'S', 'S', 'N', 'B', 'BOOL', 'NULL', 'SS', 'NS', 'BS', ...(depth > 0 ? ['L', 'M', 'M'] : [])]);
  if (type === 'NULL') return { NULL: true };
  if (type === 'BOOL') return { BOOL: random.next() < 0.5 };
  if (type === 'L') return { L: some(random, () => awkwardValue(random, depth - 1)) };
  if (type === 'M') return { M: awkwardItem(random, depth - 1) };
  const member = () => MEMBERS[type[0]](random);
  return { [type]: type.length === 1 ? member() : [...new Set(some(random, member, 1))] };
}

export function awkwardItem(random, depth = 2) {
  const name = () => (random.next() < 0.4 ? random.pick(NAMES) : awkwardText(random));
  return Object.fromEntries(some(random, () => [name(), awkwardValue(random, depth)], 1));
}
