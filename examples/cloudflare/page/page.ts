// The page sends changes over HTTP, and renders only what its live queries deliver. So every window shows the same board.
import { followLive, type LiveItems } from 'snowglobe/live';
import type { Activity, Task } from '../src/schema';

if (!/^#[0-9a-f-]{36}$/.test(location.hash)) history.replaceState(null, '', `#${crypto.randomUUID()}`);
addEventListener('hashchange', () => location.reload());
const api = `/boards/${location.hash.slice(1)}`;

const find = <Type extends HTMLElement>(selector: string, within: ParentNode = document) =>
  within.querySelector<Type>(selector)!;
const clone = (template: string) => find('li', find<HTMLTemplateElement>(template).content).cloneNode(true) as HTMLElement;

function showError(message: string): void {
  find('#error').textContent = message;
}

/** Returns whether the request succeeded. */
async function send(method: string, path: string, body?: object): Promise<boolean> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(api + path, { method, headers, body: JSON.stringify(body) }).catch(() => undefined);
  if (response === undefined || response.status >= 500) showError('The change may not have been saved. Try again.');
  else showError(response.ok ? '' : await response.text());
  return response?.ok === true;
}

// Users' text goes into `textContent` and attributes, never into HTML.
function taskRow({ id, title, state }: Task): HTMLElement {
  const row = clone('#task');
  find('span', row).textContent = title;
  const box = find<HTMLInputElement>('input', row);
  box.checked = state === 'done';
  box.onclick = (event) => {
    event.preventDefault();
    void send('PATCH', `/tasks/${id}`, { state: state === 'done' ? 'open' : 'done' });
  };
  const button = find('button', row);
  button.setAttribute('aria-label', `Delete ${title}`);
  button.onclick = () => send('DELETE', `/tasks/${id}`);
  return row;
}

function activityRow({ action, title, time }: Activity): HTMLElement {
  const row = clone('#entry');
  find('b', row).textContent = action;
  find('span', row).textContent = title;
  find('time', row).textContent = new Date(time * 1000).toLocaleString([], {
    weekday: 'short',
    hour: 'numeric',
    minute: '2-digit',
  });
  return row;
}

function follow<Item extends object>(query: string, render: (item: Item) => HTMLElement): void {
  const list = find(`#${query}`);
  // An unchanged item keeps its identity, so its row stays in place and keeps the focus.
  const rows = new WeakMap<Item, HTMLElement>();
  const show = ({ Items }: LiveItems<Item>) => {
    for (const item of Items) if (!rows.has(item)) rows.set(item, render(item));
    const wanted: Element[] = Items.map((item) => rows.get(item)!);
    for (const row of Array.from(list.children)) if (!wanted.includes(row)) row.remove();
    for (const [at, row] of wanted.entries()) if (list.children[at] !== row) list.insertBefore(row, list.children[at] ?? null);
    list.removeAttribute('aria-busy');
  };
  followLive<Item>(`${api}/live?query=${query}`, show, ({ message }) => showError(message));
}

follow('open', taskRow);
follow('done', taskRow);
follow('activity', activityRow);

find('form').onsubmit = async (event) => {
  event.preventDefault();
  const input = find<HTMLInputElement>('#title');
  const title = input.value;
  input.value = '';
  if (!(await send('POST', '/tasks', { title }))) input.value ||= title;
};
