// A copy of examples/todo, with the package linked as its `file:` dependency is.

import { cp } from 'node:fs/promises';
import { basename } from 'node:path';
import { toolProject } from './tool-project.mjs';

export async function todoProject() {
  const project = await toolProject();
  const filter = (path) => !['node_modules', 'dist', 'dist-sync', '.wrangler'].includes(basename(path));
  await cp(new URL('../../examples/todo', import.meta.url), project.project, { recursive: true, filter });
  await project.link();
  return project;
}

/** Submits a task in a Playwright page. */
export async function addTask(page, text) {
  await page.getByLabel('New task').fill(text);
  await page.getByLabel('New task').press('Enter');
}

/** Only a persisted task has this button. */
export const removeButton = (page, text) => page.getByRole('button', { name: `Remove ${text}` });
