// Checks that the server records complete traces, for clients with and without tracing.
import assert from "node:assert/strict";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { exporter, https } from "./sdk.mjs";

const site = `https://${process.env.PUBLIC_HOST}`;

// The SDK does not instrument fetch, so this sends no traceparent.
async function getUntraced(path) {
  const response = await fetch(site + path);
  assert.equal(response.status, 200);
  return response.json();
}

async function serverSpan(path) {
  const spans = (await getUntraced("/spans")).filter((span) => span.path === path);
  assert.equal(spans.length, 1, `got ${spans.length} spans for ${path}, want 1`);
  return spans[0];
}

const untraced = `/${process.env.PHASE}/untraced`;
await getUntraced(untraced);
assert.equal((await serverSpan(untraced)).parent, undefined, "the server's span must be the root of its trace");

const traced = `/${process.env.PHASE}/traced`;
const [response] = await once(https.get(site + traced), "response");
await text(response);
const got = await serverSpan(traced);
const client = exporter.getFinishedSpans()[0].spanContext();
assert.deepEqual(got, { path: traced, trace: client.traceId, parent: client.spanId });
