// JSON in which numbers keep their digits, as `snowglobe import` reads it.
export { formatJson, parseJson, scanJson } from '../../../pkg-config/src/base/formats/json.js';
export { JsonSyntaxError } from '../../../pkg-config/src/base/formats/json-syntax.js';
