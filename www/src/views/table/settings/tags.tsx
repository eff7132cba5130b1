import { useEffect, useState } from 'preact/hooks';
import { visible } from '../../../data/plain-json.js';
import { Field } from '../../../parts/field.js';
import { Icon } from '../../../parts/icon.js';
import { required } from '../../../parts/inputs.js';
import { Problem } from '../../../parts/problem.js';
import { useAction } from '../../../state/action.js';
import { useLatest } from '../../../state/latest.js';
import { sentenceOf } from '../../../state/notices.js';
import { supports } from '../../../state/target.js';
import { type Tag, tagsOf } from './table-tags.js';

const NO_TAG: Tag = { Key: '', Value: '' };

/** The tags of a table, to add to and to take from. */
export function Tags({ table, arn }: { table: string; arn: string }) {
  const [tags, setTags] = useState<readonly Tag[]>([]);
  const [added, setAdded] = useState(NO_TAG);
  const action = useAction('inline');
  const latest = useLatest();
  const read = () =>
    latest(tagsOf(arn), setTags).catch((error: unknown) => {
      action.problem.value = sentenceOf(error);
    });
  useEffect(() => void read(), [arn]);
  const add = (event: SubmitEvent) => {
    event.preventDefault();
    void action.run({ table, label: `Adding the tag ${added.Key}` }, async (writer) => {
      await writer.change('TagResource', { ResourceArn: arn, Tags: [added] });
      // The next one may be typed already.
      setAdded((now) => (now === added ? NO_TAG : now));
      await read();
      return { text: `Added the tag ${added.Key}`, isQuiet: true };
    });
  };
  const remove = (key: string) =>
    action.run({ table, label: `Removing the tag ${key}` }, async (writer) => {
      await writer.change('UntagResource', { ResourceArn: arn, TagKeys: [key] });
      await read();
      return { text: `Removed the tag ${key}`, isQuiet: true };
    });
  return (
    <form class="card" onSubmit={add}>
      <h2>Tags</h2>
      {tags.length === 0 ? (
        <small>No tags</small>
      ) : (
        <ul class="row">
          {tags.map(({ Key, Value }) => (
            <li key={Key} class="tag">
              {visible(Key)}: {visible(Value)}
              {supports('writes') && (
                <button
                  type="button"
                  class="link"
                  aria-label={`Remove the tag ${Key}`}
                  {...action.attributes}
                  onClick={() => void remove(Key)}
                >
                  <Icon name="close" />
                </button>
              )}
            </li>
          ))}
        </ul>
      )}
      {supports('writes') && (
        <div class="parts few">
          <Field label="Key">
            <input
              {...required('Enter the key of the tag')}
              value={added.Key}
              onInput={(event) => setAdded({ ...added, Key: event.currentTarget.value })}
            />
          </Field>
          <Field label="Value">
            <input value={added.Value} onInput={(event) => setAdded({ ...added, Value: event.currentTarget.value })} />
          </Field>
        </div>
      )}
      <Problem words={action.problem.value} />
      {supports('writes') && (
        <button type="submit" {...action.attributes}>
          Add tag
        </button>
      )}
    </form>
  );
}
