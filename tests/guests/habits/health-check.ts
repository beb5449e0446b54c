import { finding, type HealthCheck } from 'runner-plugin';

export const settings = { url: { default: '' } };

export const healthCheck: HealthCheck<typeof settings> = async ({ newcomer, settings }) => {
  console.log('printed in', new Date().getUTCFullYear());
  console.warn('logged');
  const response = await fetch(settings.url, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'X-Request-Id': crypto.randomUUID() },
    body: JSON.stringify({ node: newcomer.name() }),
    signal: AbortSignal.timeout(9000),
  });
  const { city } = await response.json();
  return [finding('warning', 'answered', `${response.status} ${response.headers.get('Via')} ${city}`)];
};
