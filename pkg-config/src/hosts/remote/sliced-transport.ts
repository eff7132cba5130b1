// The owner's transport in a browser. Posting a large response takes longer than computing it, so it waits for a time slice.
import { SliceQueue } from '../../database/engine/slice-queue.js';
import type { OwnerMessage } from './protocol.js';
import { PortTransport } from './transport.js';

const LARGE_BYTES = 128 * 1024;

/** Messages keep their order, and none is left behind when it closes. */
export class SlicedTransport extends PortTransport<OwnerMessage> {
  readonly #queue = new SliceQueue();

  override batch(message: OwnerMessage): void {
    const isLarge = 'value' in message && message.value instanceof Uint8Array && message.value.length > LARGE_BYTES;
    const post = () => (isLarge ? super.send(message) : super.batch(message));
    if ((isLarge || !this.#queue.isEmpty) && this.#queue.isBlocked) this.#queue.add(post);
    else post();
  }

  override send(message: OwnerMessage): void {
    if (this.#queue.isEmpty) super.send(message);
    else this.#queue.add(() => super.send(message));
  }

  override close(): void {
    this.#queue.runAll();
    super.close();
  }
}
