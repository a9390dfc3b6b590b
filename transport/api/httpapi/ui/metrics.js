// Reads the text format of Prometheus, and computes rates and quantiles between two scrapes.

// parse returns a map from names, without tidelock_, to lists of {labels, value}.
export function parse(text) {
  const samples = new Map();
  for (const [, name, list = "", value] of text.matchAll(/^(?:tidelock_)?(\w+)(\{.*\})? (\S+)$/gm)) {
    const pairs = [...list.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map((match) => match.slice(1));
    if (!samples.has(name)) samples.set(name, []);
    samples.get(name).push({ labels: Object.fromEntries(pairs), value: Number(value) });
  }
  return samples;
}

function select(samples, name, labels) {
  const wanted = Object.entries(labels);
  return (samples.get(name) ?? []).filter((s) => wanted.every(([k, v]) => s.labels[k] === v));
}

// increase returns how much a counter has grown, or NaN if a restart has reset it.
export function increase(before, after, name, labels) {
  const sum = (samples) => select(samples, name, labels).reduce((n, s) => n + s.value, 0);
  const difference = sum(after) - sum(before);
  return difference < 0 ? NaN : difference;
}

// quantile estimates a quantile of what the buckets of a histogram have counted in between, by
// linear interpolation within a bucket. It returns NaN if they have counted nothing.
export function quantile(before, after, name, labels, q) {
  const rank = q * increase(before, after, name, { ...labels, le: "+Inf" });
  if (!(rank > 0)) return NaN;
  let lower = 0;
  let below = 0;
  for (const bucket of select(after, name, labels)) {
    if (bucket.labels.le === "+Inf") break;
    const upper = Number(bucket.labels.le);
    const counted = increase(before, after, name, bucket.labels);
    if (counted >= rank) return lower + ((upper - lower) * (rank - below)) / (counted - below);
    [lower, below] = [upper, counted];
  }
  return lower;
}
