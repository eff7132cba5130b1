// `--template` and `--run-ttl`. The templates are read before the opening, because they decide which TTLs run.
import type { OpenOptions, Snowglobe } from 'snowglobe';
import { ANY_VERSION } from '../../../database/options/options.js';
import type { TableDefinition } from '../../../database/template/definition.js';
import { keyMessage } from '../../../database/template/drift.js';
import { declaredTtlOf } from '../../../database/template/ttl.js';
import type { Command } from './options.js';

const plainTable = ({ create, expiry, recovery }: TableDefinition): object => ({
  ...create,
  ...recovery,
  ...(expiry !== undefined && { TimeToLiveSpecification: { AttributeName: expiry } }),
});

export class ServedSchema {
  /** The options of the opening. */
  readonly options: OpenOptions;

  /** @throws Error if a template is invalid */
  static async read(command: Command, options: OpenOptions): Promise<ServedSchema> {
    const { region = 'local-1', account = '000000000000' } = options;
    const templates: TableDefinition[][] = [];
    for (const path of command.templates) {
      const { checkedDefinitions, resolvedTemplate } = await import('../../../database/template/template.js');
      templates.push(await checkedDefinitions({ region, account }, resolvedTemplate(path, process.cwd()), command.parameters));
    }
    return new ServedSchema(command, options, templates);
  }

  private constructor(
    private readonly command: Command,
    options: OpenOptions,
    private readonly templates: readonly TableDefinition[][],
  ) {
    const settings = {
      ...(templates.length > 0 && { declaredTtl: declaredTtlOf(templates.flat()) }),
      ...(command.runsTtl && { toolVersion: ANY_VERSION }),
    };
    this.options = { ...options, [Symbol.for('snowglobe.schema')]: settings };
  }

  /** Creates the missing tables, and reports those that differ. @throws Error for another primary key in --data */
  async apply(db: Snowglobe): Promise<void> {
    const isWritable = this.command.directory !== undefined && !this.options.readOnly;
    for (const template of this.templates) {
      const tables = await db.createFrom(template.map(plainTable));
      const created = tables.filter(({ state }) => state === 'created').map(({ TableName }) => TableName);
      if (created.length > 0) console.log(`created ${created.join(', ')}`);
      for (const { TableName, differences } of tables.filter(({ state }) => state === 'different')) {
        const key = differences.find((difference) => difference.startsWith('key:'));
        if (key !== undefined && isWritable)
          throw new Error(`${keyMessage([`${TableName}, ${key}`])}. Start without --template, and delete or copy that table`);
        console.error(`snowglobe: the table ${TableName} already exists and differs from the template:`);
        for (const difference of differences) console.error(`  ${difference}`);
      }
    }
    // With --followers, the application's handles run TTL.
    const { storage } = this.options;
    if (!isWritable || this.command.runsTtl || (storage as { followers?: boolean }).followers) return;
    const version = await db.version();
    if (version > 0) console.error(`snowglobe: the database has version ${version}, so TTL deletes nothing without --run-ttl`);
  }
}
