// The stored form of the application's alarm. A record without a time says that the host's alarm is not the application's.

export const APPLICATION_KEY = 'snowglobe/alarm';

export interface ApplicationAlarm {
  readonly time: number;
  /** How often its handler has failed. */
  readonly failures: number;
  /** Whether it was the host's alarm, or the handler of such an alarm has set it. */
  readonly isAdopted?: boolean | undefined;
}

interface AlarmRecord {
  readonly time?: number;
  /** After a rollback to 0.8.0, nothing would delete this class's record, and each load would fire a `time` again. */
  readonly adoptedTime?: number;
  readonly failures?: number;
}

export const NO_ALARM: AlarmRecord = {};

export const recordOf = ({ time, failures, isAdopted }: ApplicationAlarm): AlarmRecord =>
  isAdopted === true ? { adoptedTime: time, failures } : { time, failures };

export function alarmIn(record: unknown): ApplicationAlarm | undefined {
  const { adoptedTime, time = adoptedTime, failures = 0 } = (record ?? NO_ALARM) as AlarmRecord;
  return time === undefined ? undefined : { time, failures, isAdopted: adoptedTime !== undefined };
}
