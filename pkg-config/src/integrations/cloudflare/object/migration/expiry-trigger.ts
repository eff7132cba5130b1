// Starts a pending upgrade on the alarm when an item has expired. Sweeps wait for the upgrade, and an idle tenant gets no request.
import type { Session } from '../../../../database/engine/session.js';
import { NEVER } from '../../../../database/jobs/job.js';
import type { SharedAlarm } from '../alarm.js';
import type { AlarmWaker, ContinuousWork } from '../alarm-waker.js';
import type { Migration } from './migration.js';

export class ExpiryTrigger implements ContinuousWork {
  readonly #alarm: SharedAlarm;
  /** Set while an expired item waits for it, as of the last engine. */
  #awaited: Migration | undefined;

  constructor(waker: AlarmWaker) {
    this.#alarm = waker.alarm;
    waker.add('maintenance', this);
  }

  get nextTime(): number {
    return this.#awaited?.backgroundTime ?? NEVER;
  }

  get needsEngine(): boolean {
    return this.nextTime <= Date.now();
  }

  /** Follows a new engine, before its first sweep. `attached` settles when `migration` has read its failed attempts. */
  attach(session: Session, migration: Migration, attached: Promise<void>): void {
    this.#awaited = undefined;
    if (!session.isOpen || migration.policyOf(session).maySweep) return;
    const schedule = () => this.#alarm.require(this.nextTime);
    session.onChange(() => {
      if (!session.isOpen) return;
      const isOverdue = session.engine.isSweepOverdue();
      if (isOverdue && this.#awaited === undefined) attached.then(schedule, schedule);
      this.#awaited = isOverdue ? migration : undefined;
    }, false);
  }

  async run(): Promise<void> {
    // The migration logs a failure, and backs off.
    await this.#awaited?.admit('background')?.catch(() => {});
  }
}
