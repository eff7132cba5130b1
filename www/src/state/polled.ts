import { useEffect, useRef, useState } from 'preact/hooks';
import { backend } from './connection.js';
import { sentenceOf } from './notices.js';
import { isMetered } from './target.js';
import { isHidden } from './visibility.js';

const RETRY_MS = 2_000;

/**
 * Reads a value at once, on `refresh()`, and at an interval while the console is visible. A metered endpoint is never polled. `open` returns the
 * function that reads, and is called again when one of `inputs` changes. Reads never overlap, and a failure keeps the last value.
 */
export function usePolled<Value>(
  open: (signal: AbortSignal) => () => Promise<Value>,
  intervalMs: number,
  inputs: readonly unknown[],
) {
  const [value, setValue] = useState<Value>();
  const [problem, setProblem] = useState<string>();
  const [isLoading, setLoading] = useState(true);
  const refresh = useRef(() => {});
  useEffect(() => {
    const controller = new AbortController();
    const read = open(controller.signal);
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isReading = false;
    const schedule = (ms: number) => {
      timer = setTimeout(() => (isHidden.value ? schedule(RETRY_MS) : void run()), ms);
    };
    const run = async () => {
      if (isReading) return;
      clearTimeout(timer);
      isReading = true;
      const [result] = await Promise.allSettled([read()]);
      isReading = false;
      if (controller.signal.aborted) return;
      if (result.status === 'fulfilled') setValue(result.value);
      setProblem(result.status === 'rejected' ? sentenceOf(result.reason) : undefined);
      setLoading(false);
      if (!isMetered()) schedule(result.status === 'rejected' ? Math.max(intervalMs, RETRY_MS) : intervalMs);
    };
    refresh.current = () => {
      setLoading(true);
      void run();
    };
    setValue(undefined);
    setProblem(undefined);
    refresh.current();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [backend.value, ...inputs]);
  return { value, problem, isLoading, refresh: () => refresh.current() };
}
