// The file formats, shared with `snowglobe import` and `snowglobe export`.
export { describeConflict } from '../../../pkg-config/src/base/formats/conflict.js';
export { Columns } from '../../../pkg-config/src/base/formats/csv-columns.js';
export { CsvItemReader, DataRowParser } from '../../../pkg-config/src/base/formats/csv-items.js';
export { type CsvLayout, detectLayout } from '../../../pkg-config/src/base/formats/csv-layout.js';
export { StrictCsvReader } from '../../../pkg-config/src/base/formats/csv-strict.js';
export { CsvItemWriter, type CsvPage } from '../../../pkg-config/src/base/formats/csv-writer.js';
export { FileError } from '../../../pkg-config/src/base/formats/file-error.js';
export { IonItemReader, isIon } from '../../../pkg-config/src/base/formats/ion-items.js';
export { isMap, itemOf, plainItem, plainOf } from '../../../pkg-config/src/base/formats/item.js';
export { keyId } from '../../../pkg-config/src/base/formats/item-equality.js';
export { JsonItemReader } from '../../../pkg-config/src/base/formats/json-items.js';
export { type FilePlace, KeyIndex } from '../../../pkg-config/src/base/formats/key-index.js';
export type { DecimalSeparator } from '../../../pkg-config/src/base/formats/numbers.js';
export { isJson } from '../../../pkg-config/src/base/formats/read-items.js';
export type { Entry as FileEntry, ItemReader, TableKeys } from '../../../pkg-config/src/base/formats/reader.js';
export { detectBinaryFormat, detectEncoding, HEAD_BYTES, TextReader } from '../../../pkg-config/src/base/formats/text.js';
export { visible } from '../../../pkg-config/src/base/formats/visible.js';
export { JsonItemWriter } from '../../../pkg-config/src/base/formats/write-items.js';
