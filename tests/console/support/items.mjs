// The page of a table's items, for tests.
import { CreateTableCommand, DeleteTableCommand } from '@aws-sdk/client-dynamodb';
import { documents, open } from './console.mjs';

export const grid = (page) => page.getByRole('grid');
/** The rows that exist: those in sight, and some beside them. */
export const rows = (page) => page.locator('[role=grid] [role=rowgroup] [role=row]');
/** What the words below the line say before anything was answered. */
const UNANSWERED = /(?<![\d,])0 (of [\d,]+ )?scanned/;
/** Waits until a question has an answer, and the words below the line are like that. */
export const said = (page, pattern) =>
  page.locator('.outcome').filter({ hasText: pattern }).filter({ hasNotText: UNANSWERED }).waitFor();
/** How many items the grid has, in sight or not. */
export const found = async (page) => Number(await grid(page).getAttribute('aria-rowcount')) - 1;
export const line = (page) => page.getByRole('combobox', { name: /^Query / });

/** Asks by the line. */
export async function ask(page, text) {
  await line(page).fill(text);
  await line(page).press('Enter');
}

/** What the rows in sight have in the column of this name. Heads and rows are read at once: columns may come while more is read. */
export const column = (page, name) =>
  grid(page).evaluate((element, wanted) => {
    const heads = [...element.querySelectorAll('[role=columnheader]')];
    const at = heads.findIndex((head) => head.innerText.split('\n')[0].trim() === wanted);
    const found = [...element.querySelectorAll('[role=rowgroup] [role=row]')];
    return found.map((row) => row.querySelectorAll('[role]')[at].innerText);
  }, name);

/** The request for an on-demand table with the partition key `id`. */
export const simpleTable = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
});

/** A page that shows a table of these items, which is deleted at the end of the test. */
export async function withTable(t, TableName, items, { key = 'id', type = 'S', query = '', ...more } = {}) {
  const AttributeDefinitions = [{ AttributeName: key, AttributeType: type }, ...(more.attributes ?? [])];
  const KeySchema = [{ AttributeName: key, KeyType: 'HASH' }, ...(more.keys ?? [])];
  const request = { TableName, BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions, KeySchema, ...more.request };
  await documents.send(new CreateTableCommand(request));
  t.after(() => documents.send(new DeleteTableCommand({ TableName })).catch(() => {}));
  for (let first = 0; first < items.length; first += 25) {
    const requests = items.slice(first, first + 25).map((Item) => ({ PutRequest: { Item } }));
    await documents.batchWrite({ RequestItems: { [TableName]: requests } });
  }
  const page = await open(`/table/${TableName}/items${query}`, more.options);
  t.after(() => page.close());
  return page;
}

/** Sets a checkbox under More. */
export async function setOption(page, name, isOn) {
  await page.getByRole('button', { name: 'More actions' }).click();
  await page.getByRole('checkbox', { name }).setChecked(isOn);
  await page.keyboard.press('Escape');
}
