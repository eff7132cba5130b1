// Options that say how JavaScript values become attribute values and back: those of the AWS document clients.
import type { NumberValue } from './number-value.js';

/**
 * Options for converting JavaScript values to attribute values: `marshallOptions` of `@aws-sdk/lib-dynamodb`. All are off by default.
 */
export interface MarshallOptions {
  /** Stores empty strings, binaries and sets as NULL. */
  convertEmptyValues?: boolean;
  /** Omits undefined values from maps, lists and sets instead of throwing. Undefined top-level attributes are always omitted. */
  removeUndefinedValues?: boolean;
  /** Stores a class instance as a map of its enumerable properties instead of throwing. */
  convertClassInstanceToMap?: boolean;
  /** Accepted for compatibility with the AWS client; has no effect. */
  convertTopLevelContainer?: boolean;
  /** Stores numbers that have lost precision instead of throwing. */
  allowImpreciseNumbers?: boolean;
}

/**
 * Options for converting attribute values to JavaScript values: `unmarshallOptions` of `@aws-sdk/lib-dynamodb`. All are off by
 * default.
 */
export interface UnmarshallOptions {
  /** Returns numbers as {@link NumberValue}, or converts them with a function that receives the decimal string. */
  wrapNumbers?: boolean | ((text: string) => unknown);
  /** Returns sets as AWS SDK v2 set objects instead of `Set`. */
  wrapSets?: boolean;
  /** Accepted for compatibility with the AWS client; has no effect. */
  convertWithoutMapWrapper?: boolean;
}
