// What reads and writes files of items. `snowglobe import` and `snowglobe export` use the same.
export { Columns } from '../../../pkg-config/src/files/csv-columns.js';
export { isItem, rowItem } from '../../../pkg-config/src/files/csv-items.js';
export { type CsvLayout, layoutOf } from '../../../pkg-config/src/files/csv-layout.js';
export { CsvRows, type Row } from '../../../pkg-config/src/files/csv-rows.js';
export { FileError } from '../../../pkg-config/src/files/file-error.js';
export { exportedItem, isMap, itemOf, plainItem, plainOf } from '../../../pkg-config/src/files/item.js';
export { type JsonEntry, JsonItems } from '../../../pkg-config/src/files/json-items.js';
export type { DecimalSign } from '../../../pkg-config/src/files/numbers.js';
export { encodingOf, foreignFile, HEAD_BYTES, TextReader } from '../../../pkg-config/src/files/text.js';
export { visible } from '../../../pkg-config/src/files/visible.js';
export { csvCells, csvHeader } from '../../../pkg-config/src/files/write-items.js';
