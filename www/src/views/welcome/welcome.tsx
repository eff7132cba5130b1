import { useState } from 'preact/hooks';
import { INVENTED_COUNT } from '../../../../scripts/sample/invented.mjs';
import { count } from '../../data/words.js';
import { Code } from '../../parts/code.js';
import { Globe } from '../../parts/globe.js';
import { Segments } from '../../parts/segments.js';
import { useAction } from '../../state/action.js';
import { backend, storedKeys } from '../../state/connection.js';
import { address, onward } from '../../state/route.js';
import { loadSample } from '../../state/sample.js';
import { tableNamed, tables } from '../../state/tables.js';
import { supports } from '../../state/target.js';
import { DEFAULT_ENDPOINT, type Target } from '../items/code/target.js';
import { DeletedTables } from '../tables/deleted.js';
import { LANGUAGES, type Language, programFor } from './programs.js';
import './welcome.css';

/** The first run: a region without a table, and three ways to its first one. */
export function Welcome() {
  const isEmpty = tables.value?.length === 0;
  return (
    <div class="welcome" data-empty={isEmpty}>
      <Globe size={168} />
      <h1>{isEmpty ? 'No tables yet' : 'Get started'}</h1>
      <p>Snowglobe runs the DynamoDB API, with each table replicated across three simulated Availability Zones.</p>
      <div class="doors">
        <Sample />
        <a class="button" href={address(['create'])}>
          <b>Create table</b>
          <span>A name and a partition key</span>
        </a>
        <button type="button" onClick={showPrograms}>
          <b>Connect an application</b>
          <span>Any AWS SDK, the CLI, boto3</span>
        </button>
      </div>
      {isEmpty && <DeletedTables />}
      <Programs />
      <Kept />
    </div>
  );
}

function showPrograms(): void {
  const programs = document.getElementById('programs');
  programs?.scrollIntoView();
  programs?.querySelector<HTMLElement>('[role="radio"][tabindex="0"]')?.focus();
}

function Sample() {
  const action = useAction('notice');
  const isLoading = action.isBusy.value;
  const isThere = tableNamed('Movie') !== undefined;
  const load = () =>
    action.run({ table: 'Movie', label: 'Loading the sample data' }, async (writer) => {
      const goOn = onward();
      const name = await loadSample(writer);
      goOn(supports('faults') ? ['region'] : ['table', name, 'items']);
      return { text: 'Loaded the sample data', isQuiet: true };
    });
  if (isThere && !isLoading)
    return (
      <a class="button" href={address(['table', 'Movie', 'items'])}>
        <b>Explore sample data</b>
        <span>The items of the table Movie</span>
      </a>
    );
  return (
    <button type="button" class="lamp" disabled={isLoading || backend.value === undefined} onClick={() => void load()}>
      <b>{isLoading ? 'Loading sample data…' : 'Load sample data'}</b>
      <span>
        {isLoading
          ? `${count(tableNamed('Movie')?.ItemCount ?? 0)} of ${count(INVENTED_COUNT)}`
          : `${count(INVENTED_COUNT)} invented movies, one GSI and one LSI`}
      </span>
    </button>
  );
}

function Programs() {
  const [language, setLanguage] = useState<Language>('js');
  const region = backend.value;
  const isInBrowser = region?.kind === 'browser';
  const keys = storedKeys();
  const target: Target = {
    endpoint: isInBrowser ? DEFAULT_ENDPOINT : location.origin,
    region: keys?.region ?? 'local-1',
    isSigned: !isInBrowser && keys !== undefined,
  };
  return (
    <section id="programs" aria-label="Connect an application">
      <header class="row">
        <h2>Client configuration</h2>
        <span class="end">
          <Segments label="Language" choices={LANGUAGES} chosen={language} onChoose={setLanguage} />
        </span>
      </header>
      <Code label="Program" text={programFor(language, target)} />
      {language !== 'test' && isInBrowser && (
        <p class="quiet">
          Other programs cannot connect to a database in the browser. Run <code>npx snowglobe serve</code> for an endpoint on
          port 8000.
        </p>
      )}
      {target.isSigned && language !== 'test' && (
        <p class="quiet">
          This endpoint requires an access key. It is read from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from your
          profile.
        </p>
      )}
    </section>
  );
}

/** Where the data is: people ask before they type anything into a page. */
function Kept() {
  const region = backend.value;
  if (region?.kind !== 'browser') return null;
  return (
    <p class="quiet">
      {region.isInMemory
        ? 'This database is in memory. Its data is lost when you reload or close the tab.'
        : 'This database runs in your browser and stores its data in IndexedDB until you clear this site’s data. Nothing is sent anywhere.'}
    </p>
  );
}
