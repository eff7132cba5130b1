// Writes items in the JSON formats that `readItems` reads.
import { exportedItem, type Item } from './item.js';
import { visible } from './visible.js';

/** `'json'` is an array, `'jsonl'` is JSON Lines, and `'dynamodb'` is the format of DynamoDB's exports to S3. */
export type JsonOutputFormat = 'json' | 'jsonl' | 'dynamodb';

/** A streaming writer. The file is the concatenation of the returned chunks. */
export class JsonItemWriter {
  private isEmpty = true;

  /** @param indent spaces per level in the format `'json'`; by default, each item is one line */
  constructor(
    private readonly format: JsonOutputFormat,
    private readonly indent = 0,
  ) {}

  write(items: readonly Item[]): string {
    return visible(items.map((item) => this.formatItem(item)).join(''));
  }

  end(): string {
    if (this.format !== 'json') return '';
    return this.isEmpty ? '[]\n' : '\n]\n';
  }

  private formatItem(item: Item): string {
    const { format, indent } = this;
    if (format !== 'json') return `${JSON.stringify(format === 'jsonl' ? exportedItem(item) : { Item: item })}\n`;
    const prefix = this.isEmpty ? '[' : ',';
    this.isEmpty = false;
    return prefix + `\n${JSON.stringify(exportedItem(item), undefined, indent)}`.replaceAll('\n', `\n${' '.repeat(indent)}`);
  }
}
