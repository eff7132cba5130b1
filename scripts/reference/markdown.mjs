// Markdown that both GitHub and VitePress render.
// @ts-check

import { posix } from 'node:path';

/** A page of the manual, as comments and help texts name it. */
export const MANUAL_PATH = /\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g;

/** @param {string} text */
export const code = (text) => (text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``);

/** @param {string} language @param {string} text */
export const fenced = (language, text) => `\`\`\`${language}\n${text}\n\`\`\``;

/** Joins the blocks that are not empty. @param {(string | false | undefined)[]} parts */
export const blocks = (...parts) => parts.filter(Boolean).join('\n\n');

/** GitHub's anchor. @param {string} heading */
export const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/** Vue would take these for an element or an interpolation. @param {string} text */
export const escaped = (text) => text.replaceAll('<', '&lt;').replaceAll('{{', '{ {');

/** Omits empty columns. @param {string[]} header @param {string[][]} rows */
export function table(header, rows) {
  if (rows.length === 0) return '';
  const lines = [header, header.map(() => '---'), ...rows].map((cells) =>
    cells
      .filter((_, at) => rows.some((row) => row[at]))
      .map((cell) => cell.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|').trim()),
  );
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** Both paths are relative to docs/reference. @param {string} text @param {string} target @param {string} page */
export function link(text, target, page) {
  const [file, anchor] = target.split('#');
  const path = file === page && anchor ? '' : posix.relative(posix.dirname(`/reference/${page}`), `/reference/${file}`);
  return `[${text}](${path}${anchor ? `#${anchor}` : ''})`;
}

/** The text comes from the path, so that editing a written page never outdates a generated one. @param {string} path @param {string} page */
export function manualLink(path, page) {
  const [file, anchor] = path.split('#');
  const title = [posix.basename(file, '.md'), anchor].filter(Boolean).join(': ').replaceAll('-', ' ');
  return link(title[0].toUpperCase() + title.slice(1), path.replace('docs', '..'), page);
}
