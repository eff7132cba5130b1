/** A size in decimal units, for the CLI and the console: `1 byte`, `48 KB`, `92.3 MB`. */
export function sizeOf(bytes: number): string {
  if (bytes >= 1e12) return `${(bytes / 1e12).toFixed(1)} TB`;
  if (bytes >= 1e9) return `${(bytes / 1e9).toFixed(1)} GB`;
  if (bytes >= 1e6) return `${(bytes / 1e6).toFixed(1)} MB`;
  if (bytes >= 1e3) return `${Math.round(bytes / 1e3)} KB`;
  return bytes === 1 ? '1 byte' : `${Number(bytes.toFixed(1))} bytes`;
}
