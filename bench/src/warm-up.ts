/**
 * How many operations warm up each side, unless a case needs more. V8 optimises a function after a number of calls, so
 * a warm-up by time would leave the slower side colder. After 5,000 operations it is still compiling.
 */
export const usualWarmUpCount = 20_000;
