// Finds out what a template is: an object, a text, a file, or the folder that `cdk synth` has written.

import { isRecord } from '../base/checks.js';
import { nodeModule } from '../base/node-modules.js';
import { parseDocuments } from '../formats/documents.js';
import { parseJsonFile } from '../formats/json-file.js';
import { decodeText } from '../formats/text.js';
import type { Stack } from './cloudformation.js';
import { type Document, documents } from './definition.js';
import { section } from './intrinsics.js';

const OF_CDK = 'Use the cdk.out directory that cdk synth writes';
/** What to give instead of a source, by the ending of its name. */
const MADE: Readonly<Record<string, string>> = {
  '.tf': 'Use the output of terraform show -json for the plan or the state',
  '.ts': OF_CDK,
  '.js': OF_CDK,
  '.mjs': OF_CDK,
  '.py': OF_CDK,
};

/** The documents of what a user gave. @throws Error that names the file, the line and the cause */
export async function stacksOf(source: unknown): Promise<Stack[]> {
  if (typeof source === 'string' && /^\s*[{[]|\n/.test(source)) return parseTemplates(source).map((template) => ({ template }));
  if (typeof source === 'string' || source instanceof URL) return stacksAt(source);
  const given = Array.isArray(source) ? documents(source) : isRecord(source) ? [source] : [];
  if (given.length > 0) return given.map((template) => ({ template }));
  throw new TypeError('A template must be an object, a JSON or YAML string, or the path of a file or directory');
}

async function stacksAt(source: string | URL): Promise<Stack[]> {
  const { fileURLToPath } = await nodeModule('node:url');
  const path = typeof source === 'string' ? source : fileURLToPath(source);
  const { stat } = await nodeModule('node:fs/promises');
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) throw new Error(`Template not found: ${path}`);
  return found.isDirectory() ? assembly(path) : fileStacks(path);
}

/** The stacks that a file describes, which may name other files beside it. */
async function fileStacks(path: string, name?: string): Promise<Stack[]> {
  const { readFile } = await nodeModule('node:fs/promises');
  const { dirname, resolve } = await nodeModule('node:path');
  const nested = async (file: string): Promise<Stack | undefined> => {
    const beside = resolve(dirname(path), file);
    return (
      await fileStacks(beside).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT' || error.code === 'EISDIR') return [];
        throw error;
      })
    )[0];
  };
  const bytes = await readFile(path);
  if (bytes[0] === 0x50 && bytes[1] === 0x4b) {
    throw new Error(
      `${path} is a compressed file. If it is a Terraform plan, convert it to JSON: terraform show -json ${path}`,
    );
  }
  try {
    return parseTemplates(decodeText(bytes)).map((template) => ({ template, name, nested }));
  } catch (error) {
    const made = Object.entries(MADE).find(([ending]) => path.endsWith(ending));
    if (made !== undefined) throw new Error(`${path} is source code, which Snowglobe cannot run. ${made[1]}`);
    throw new Error(`${path}: ${error instanceof Error ? error.message : error}`);
  }
}

/** The stacks in the folder that `cdk synth` has written. */
async function assembly(folder: string): Promise<Stack[]> {
  const { readFile } = await nodeModule('node:fs/promises');
  const { join } = await nodeModule('node:path');
  const manifest = await readFile(join(folder, 'manifest.json')).catch(() => undefined);
  if (manifest === undefined)
    throw new Error(`${folder} has no manifest.json: a template directory must be a cdk.out directory`);
  const stacks: Stack[] = [];
  for (const [id, artifact] of Object.entries(section(parseJsonFile(manifest), 'artifacts'))) {
    const { type } = artifact as Document;
    const { templateFile, stackName = id, directoryName } = section(artifact, 'properties');
    if (type === 'aws:cloudformation:stack')
      stacks.push(...(await fileStacks(join(folder, String(templateFile)), String(stackName))));
    if (type === 'cdk:cloud-assembly') stacks.push(...(await assembly(join(folder, String(directoryName)))));
  }
  return stacks;
}

function parseTemplates(text: string): Document[] {
  const templates = documents(parseDocuments(text).flat());
  if (templates.length === 0) throw new Error('it contains no tables');
  return templates;
}
