// What reads and writes files of items. `snowglobe import` and `snowglobe export` use the same.
export { Columns } from '../../../pkg-config/src/formats/csv-columns.js';
export { isItem, rowItem } from '../../../pkg-config/src/formats/csv-items.js';
export { type CsvLayout, layoutOf } from '../../../pkg-config/src/formats/csv-layout.js';
export { CsvRows, type Row } from '../../../pkg-config/src/formats/csv-parser.js';
export { FileError } from '../../../pkg-config/src/formats/file-error.js';
export { exportedItem, isMap, itemOf, plainItem, plainOf } from '../../../pkg-config/src/formats/item.js';
export { type JsonEntry, JsonItems } from '../../../pkg-config/src/formats/json-items.js';
export type { DecimalSign } from '../../../pkg-config/src/formats/numbers.js';
export { encodingOf, foreignFile, HEAD_BYTES, TextReader } from '../../../pkg-config/src/formats/text.js';
export { visible } from '../../../pkg-config/src/formats/visible.js';
export { csvCells, csvHeader } from '../../../pkg-config/src/formats/write-items.js';
