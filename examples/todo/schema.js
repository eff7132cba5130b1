// Shared by the page and the Worker.
import { defineTable } from 'snowglobe/schema';

/** The partition key of the shared list. A partition is the unit of subscription and authorization. */
export const SHARED_OWNER = 'household';

export const template = [defineTable('Task', { key: ['owner', 'made'], types: { made: 'N' } })];
