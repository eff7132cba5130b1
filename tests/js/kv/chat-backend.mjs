// A chat backend that uses only what docs/guide/kv.md teaches. It runs in Node and in workerd.

export const conversationsOf = (user) => `users/${user}/conversations/`;
const messagesOf = (user, conversation) => `users/${user}/messages/${conversation}/`;

/** 1 to 3 MB, in turn as text, records and bytes. */
export function toolResult(number) {
  const size = 1_000_000 + ((number * 370_001) % 2_000_000);
  if (number % 3 === 0) return `${number} `.padEnd(size, 'log line\n');
  if (number % 3 === 1) return Array.from({ length: size / 1_000 }, (_, id) => ({ id, text: `${number}`.padEnd(980, '.') }));
  return { type: 'image/png', bytes: new Uint8Array(size).fill(number) };
}

export const addMessage = (kv, user, conversation, message) =>
  kv.transaction(async (tx) => {
    const key = conversationsOf(user) + conversation;
    const count = ((await tx.get(key))?.count ?? 0) + 1;
    tx.set(messagesOf(user, conversation) + `${count}`.padStart(6, '0'), message);
    tx.set(key, { count, changedAt: new Date() });
  });

/** The numbers of a conversation's messages whose tool results are intact. */
export async function intactMessages(kv, user, conversation, isEqual) {
  const numbers = [];
  for await (const { value } of kv.list(messagesOf(user, conversation)))
    if (isEqual(value.result, toolResult(value.number))) numbers.push(value.number);
  return numbers;
}

export const deleteUser = (kv, user) => kv.clear(`users/${user}/`);
