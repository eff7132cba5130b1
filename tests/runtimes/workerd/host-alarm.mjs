// The host's alarm. A `SnowglobeObject` shows its class only the application's share of that.

export const getHostAlarm = (storage) => Object.getPrototypeOf(storage).getAlarm.call(storage);

export const setHostAlarm = (storage, time) => Object.getPrototypeOf(storage).setAlarm.call(storage, time);

/** Wraps every run of the alarm, as a tracing library does. `around` gets the function that performs it. Call it in the constructor. */
export function aroundAlarm(object, around) {
  const { alarm } = object;
  object.alarm = (info) => around(() => alarm.call(object, info));
}
