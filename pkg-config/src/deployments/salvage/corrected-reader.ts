// Corrects one flipped bit in each value that more than a block depends on: roots, catalogs, the heads of segments, the headers of journal
// values, and slots. It reads plaintext.
import { withFlippedBit } from '../../base/flipped-bit.js';
import { SEGMENT_FORMAT, startsWithBatch } from '../../database/owner/recovery.js';
import type { StorageAdapter, StorageReader } from '../../database/storage/adapter.js';
import { journalValue, partKey, SHARED_FORMAT, segmentKey } from '../../database/storage/keys.js';
import { getWhole } from '../../database/storage/values.js';
import { catalogLink, headLinks, type Link } from './checksum-chain.js';
import { CRC_32, CRC_32C, flippedBit, syndromeOf, uint32At } from './crc.js';

const HEADER_BYTES = 12;
/** In a root and in a slot, the checksum of the body follows the header. */
const BODY_AT = 16;
const Kind = { Root: 0, Journal: 2, Slot: 5 } as const;

export class CorrectedReader implements StorageReader {
  readonly isExclusive: boolean;
  /** By the key of each part that a link covers. */
  readonly #links = new Map<string, { readonly link: Link; readonly offset: number }>();
  readonly #flippedBits = new Map<Link, Promise<number | undefined>>();

  /** `repaired` receives the keys of the corrected values. */
  constructor(
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly repaired: Set<string>,
  ) {
    this.isExclusive = storage.isExclusive === true;
  }

  list(prefix: string): Promise<string[]> {
    return this.storage.list(prefix);
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const value = await this.storage.get(key);
    const bit = value && (await this.#flippedBit(key, value));
    if (bit === undefined) return value;
    this.repaired.add(key);
    return withFlippedBit(value!, bit);
  }

  /** From now on, the catalog of this root and its segments are corrected too. */
  async follow(root: Uint8Array | undefined): Promise<void> {
    if (root === undefined || headerErrors(root, SEGMENT_FORMAT, Kind.Root).length > 0 || !hasIntactBody(root, CRC_32C)) return;
    const link = catalogLink(root.subarray(BODY_AT));
    if (link === undefined) return;
    this.#add(link);
    const catalog = await getWhole(this, this.#keyOf(link), link.length);
    if (catalog === undefined || syndromeOf(catalog, link.checksum) !== 0) return;
    for (const head of headLinks(catalog.subarray(HEADER_BYTES))) this.#add(head);
  }

  #keyOf({ location: [checkpoint, epoch, number] }: Link): string {
    return segmentKey(this.database, checkpoint, epoch, number);
  }

  #add(link: Link): void {
    const partBytes = link.location[4] || link.length;
    for (let offset = 0; offset < link.length; offset += partBytes) {
      this.#links.set(partKey(this.#keyOf(link), offset / partBytes), { link, offset });
    }
  }

  async #flippedBit(key: string, value: Uint8Array): Promise<number | undefined> {
    switch (key.slice(this.database.length).split('/')[1]) {
      case 'manifest':
        return flippedInValue(value, headerErrors(value, SEGMENT_FORMAT, Kind.Root), CRC_32C);
      case 'slot':
        return flippedInValue(value, headerErrors(value, SHARED_FORMAT, Kind.Slot), CRC_32);
      case 'journal': {
        const errors = headerErrors(value, SEGMENT_FORMAT, Kind.Journal);
        return errors.length === 1 && startsWithBatch(value, journalValue(this.database, key)?.first ?? -1)
          ? errors[0]
          : undefined;
      }
      default:
        return this.#flippedInPart(key, value);
    }
  }

  async #flippedInPart(key: string, value: Uint8Array): Promise<number | undefined> {
    const { link, offset = 0 } = this.#links.get(key) ?? {};
    if (link === undefined) return undefined;
    if (!this.#flippedBits.has(link)) this.#flippedBits.set(link, this.#locate(link, key, value));
    const bit = ((await this.#flippedBits.get(link)) ?? -1) - 8 * offset;
    return bit >= 0 && bit < 8 * Math.min(value.length, link.length - offset) ? bit : undefined;
  }

  async #locate(link: Link, key: string, value: Uint8Array): Promise<number | undefined> {
    // The failure of another part is reported when that part is read.
    const get = async (part: string) => (part === key ? value : this.storage.get(part).catch(() => undefined));
    const whole = await getWhole({ get }, this.#keyOf(link), link.length);
    return whole && flippedBit(whole.subarray(0, link.length), link.checksum);
  }
}

/** The bits in which a value's header differs from the expected one. */
function headerErrors(value: Uint8Array, version: number, kind: number): number[] {
  const header = [...new TextEncoder().encode('SNOWGLOB'), version, 0, kind, 0];
  const bits = Array.from({ length: 8 * HEADER_BYTES }, (_, bit) => bit);
  return bits.filter((bit) => (header[bit >> 3]! ^ (value[bit >> 3] ?? 0)) & (1 << (bit & 7)));
}

const hasIntactBody = (value: Uint8Array, polynomial: number): boolean =>
  value.length > BODY_AT && syndromeOf(value.subarray(BODY_AT), uint32At(value, HEADER_BYTES), polynomial) === 0;

/** For a root or a slot. `errors` are those of its header. */
function flippedInValue(value: Uint8Array, errors: readonly number[], polynomial: number): number | undefined {
  if (errors.length > 1 || value.length <= BODY_AT) return undefined;
  if (errors.length === 1) return hasIntactBody(value, polynomial) ? errors[0] : undefined;
  const body = value.subarray(BODY_AT);
  const bit = flippedBit(body, uint32At(value, HEADER_BYTES), polynomial);
  if (bit === undefined) return undefined;
  return bit < 8 * body.length ? 8 * BODY_AT + bit : 8 * HEADER_BYTES + bit - 8 * body.length;
}
