// Follows an endpoint's region by server-sent events.
import type { ClusterView, ClusterWatcher } from './cluster.js';

/** A browser tries again by itself where the connection broke, but not where the endpoint refused. */
const AGAIN_MS = 2_000;
const NO_ANSWER = 'The endpoint is not responding.';
/** After so long without a view, the endpoint is probed, and has so long to respond. */
const IDLE_MS = 3_000;
const PROBE_MS = 5_000;

/** Also reports an endpoint that keeps its stream open without responding, as a suspended process does. An idle one sends no views either. */
export function watchWithProbes(
  watch: (watcher: ClusterWatcher) => () => void,
  probe: () => Promise<unknown>,
  { onView, onTrouble }: ClusterWatcher,
): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const schedule = (task: () => void, ms: number) => {
    clearTimeout(timer);
    timer = setTimeout(task, ms);
    return timer;
  };
  const check = () => {
    // The first view of a new stream ends the trouble, even if nothing has changed.
    const deadline = schedule(() => {
      stop();
      onTrouble(NO_ANSWER);
      stop = watch(watcher);
    }, PROBE_MS);
    probe().then(
      () => timer === deadline && schedule(check, IDLE_MS),
      () => undefined,
    );
  };
  const cancel = () => {
    clearTimeout(timer);
    timer = undefined;
  };
  const watcher: ClusterWatcher = {
    onView: (view) => {
      schedule(check, IDLE_MS);
      onView(view);
    },
    onTrouble: (reason) => {
      cancel();
      onTrouble(reason);
    },
  };
  let stop = watch(watcher);
  return () => {
    cancel();
    stop();
  };
}

/** Tells what the endpoint sends, until the returned function is called. */
export function watchStream(address: string, { onView, onTrouble }: ClusterWatcher): () => void {
  let source: EventSource;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const listen = () => {
    source = new EventSource(address);
    source.onmessage = ({ data }: MessageEvent<string>) => onView(JSON.parse(data) as ClusterView);
    source.onerror = () => {
      onTrouble(NO_ANSWER);
      if (source.readyState === EventSource.CLOSED) timer = setTimeout(listen, AGAIN_MS);
    };
  };
  listen();
  return () => {
    clearTimeout(timer);
    source.close();
  };
}

/** The same with request headers. */
export function watchByFetch(
  address: string,
  headers: Record<string, string>,
  { onView, onTrouble }: ClusterWatcher,
): () => void {
  const stopper = new AbortController();
  const { signal } = stopper;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const listen = async () => {
    const response = await fetch(address, { headers, signal }).catch(() => undefined);
    if (response?.ok) await readEvents(response, (data) => onView(JSON.parse(data) as ClusterView));
    if (signal.aborted) return;
    // An endpoint that rejects the key does answer, and the page asks for another key.
    if (response?.status !== 401) onTrouble(NO_ANSWER);
    timer = setTimeout(listen, AGAIN_MS);
  };
  void listen();
  return () => {
    clearTimeout(timer);
    stopper.abort();
  };
}

/** Passes on the data of each event, which the endpoint sends in one line, until the stream ends or breaks. */
export async function readEvents({ body }: Response, onData: (data: string) => void): Promise<void> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let unfinished = '';
  for (;;) {
    const chunk = await reader?.read().catch(() => undefined);
    if (chunk?.value === undefined) return;
    const lines = (unfinished + chunk.value).split('\n');
    unfinished = lines.pop() ?? '';
    for (const line of lines) if (line.startsWith('data: ')) onData(line.slice('data: '.length));
  }
}
