// What stands between a person and the region: another tab that has it, or keys that it asks for.
import { useState } from 'preact/hooks';
import { headerProblem } from '../../backend/signature.js';
import { Field } from '../../parts/field.js';
import { connect, type Failure, failure, keysWanted, signWith, storedKeys, unavailable } from '../../state/connection.js';
import './obstacle.css';

/** True if the region cannot be shown yet. */
export function hasObstacle(): boolean {
  return failure.value !== undefined || unavailable.value !== undefined || keysWanted.value !== undefined;
}

/** Says what stands in the way, and how to go on. */
export function Obstacle() {
  if (failure.value !== undefined) return <Failed {...failure.value} />;
  if (unavailable.value !== undefined) return <Unavailable reason={unavailable.value} />;
  return <KeysForm reason={keysWanted.value ?? ''} />;
}

function Failed({ title, cause, advice, retry }: Failure) {
  return (
    <section class="obstacle" role="alert">
      <h1>{title}</h1>
      {cause && <p class="problem">{cause}</p>}
      {advice && <p>{advice}</p>}
      {retry && (
        <button type="button" class="main" onClick={() => void retry()}>
          Retry
        </button>
      )}
    </section>
  );
}

function Unavailable({ reason }: { reason: string }) {
  return (
    <section class="obstacle">
      <h1>This browser's database cannot be opened</h1>
      <p>{sentence(reason)}</p>
      <div class="row">
        <button type="button" class="main" onClick={() => void connect('browser')}>
          Retry
        </button>
        <button type="button" onClick={() => void connect('browser', true)}>
          Continue in memory
        </button>
      </div>
      <p class="quiet">An in-memory database starts empty. Its data is lost when you reload or close this tab.</p>
    </section>
  );
}

/** An error's words as a sentence. */
function sentence(words: string): string {
  return `${words.charAt(0).toUpperCase()}${words.slice(1).replace(/\.$/, '')}.`;
}

/** Asks for the keys that the endpoint wants requests to be signed with. */
function KeysForm({ reason }: { reason: string }) {
  const stored = storedKeys();
  const [accessKeyId, setAccessKeyId] = useState(stored?.accessKeyId ?? '');
  const [secretAccessKey, setSecretAccessKey] = useState('');
  const [region, setRegion] = useState(stored?.region ?? 'local-1');
  const [idProblem, regionProblem] = [headerProblem(accessKeyId), headerProblem(region)];
  const sign = (event: SubmitEvent) => {
    event.preventDefault();
    if ((idProblem ?? regionProblem) === undefined) void signWith({ accessKeyId, secretAccessKey, region });
  };
  const input = (value: string, set: (value: string) => void) => ({
    required: true,
    spellcheck: false,
    autocomplete: 'off',
    value,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => set(event.currentTarget.value),
  });
  return (
    <form class="obstacle" onSubmit={sign}>
      <h1>This endpoint requires an access key</h1>
      <p>It accepts only signed requests. The key is kept in this tab until you close it.</p>
      <Field label="Access key ID" problem={idProblem}>
        <input {...input(accessKeyId, setAccessKeyId)} aria-invalid={idProblem !== undefined} />
      </Field>
      <Field label="Secret access key" problem={reason === '' ? undefined : reason}>
        <input type="password" {...input(secretAccessKey, setSecretAccessKey)} aria-invalid={reason !== ''} />
      </Field>
      <Field label="Region" problem={regionProblem}>
        <input {...input(region, setRegion)} aria-invalid={regionProblem !== undefined} />
      </Field>
      <div class="row">
        <button type="submit" class="main">
          Connect
        </button>
        {stored !== undefined && reason === '' && (
          <button type="button" onClick={() => void connect('endpoint')}>
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}
