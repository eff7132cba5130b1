// A storage in a browser, whose data the user, the server (`Clear-Site-Data`) or an eviction can remove while it is open.

export interface SiteData {
  /** Resolves as soon as the stored data is known to be gone. */
  readonly emptied: Promise<void>;
  /** Undefined if there is no reason to doubt that the data exists. Otherwise that is checked, and the promise rejects if it does not. */
  whenIntact(): Promise<void> | undefined;
}
