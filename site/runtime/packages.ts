// The packages that an example can import on the site.

export const PACKAGES = [
  'snowglobe',
  ...['core', 'kv', 'kv/client', 'connect', 'schema', 'sync', 'sync/server'].map((entry) => `snowglobe/${entry}`),
  '@aws-sdk/client-dynamodb',
  '@aws-sdk/lib-dynamodb',
];

export const bundleName = (specifier: string) => specifier.replace('@', '').replaceAll('/', '-');
