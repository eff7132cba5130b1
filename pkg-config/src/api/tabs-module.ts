// The entry of the lazy module `tabs`: the code for databases that another tab, thread or process may own.

import type { Settings } from '../database/options/options.js';
import { opfsSite } from '../hosts/browser/tabs/opfs-site.js';
import { indexedDbSite, type Site } from '../hosts/browser/tabs/site.js';

export { deleteShared } from '../hosts/browser/tabs/deletion.js';
export { deleteFromOpfs } from '../hosts/browser/tabs/opfs-site.js';
export { Tab } from '../hosts/browser/tabs/tab.js';
export { connect } from '../hosts/remote/connection.js';

export const siteOf = ({ storage, name, readTimeoutMs }: Settings): Site =>
  storage === 'opfs' ? opfsSite(name) : indexedDbSite(name, readTimeoutMs);
