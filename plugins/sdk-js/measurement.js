/**
 * An absent rate or quantile is undefined and not null, because null compares as zero: `null < 0.016` is true.
 * @param {import('runner:plugin/change@0.1.5').Measurement} measurement
 * @returns {import('runner-plugin').Measurement}
 */
export const convertMeasurement = ({ value, rate, quantile }) => ({ value, rate: rate ?? undefined, quantile: quantile ?? undefined });
