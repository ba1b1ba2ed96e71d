// Subscription to the node's event stream.

import { connection, sessionHeaders } from "./api.js";

const maxEvents = 50;
const reconnectDelay = 3000; // ms

export const recentEvents = []; // newest first

let subscription; // the AbortController of the current subscription

// subscribe reads the stream until unsubscribe, and calls onEvents after each batch.
export async function subscribe(onEvents) {
  unsubscribe();
  subscription = new AbortController();
  const { signal } = subscription;
  while (!signal.aborted) {
    // Rejected requests would fill the audit log.
    if (!connection.sessionEnded) await readStream(signal, onEvents).catch(() => {}); // the loop reconnects
    await new Promise((resolve) => setTimeout(resolve, reconnectDelay));
  }
}

export const unsubscribe = () => subscription?.abort();

async function readStream(signal, onEvents) {
  const response = await fetch("/v1/events", {
    headers: { Accept: "text/event-stream", "Last-Event-ID": recentEvents[0]?.id ?? "", ...sessionHeaders() }, signal,
  });
  if (!response.ok) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let partialLine = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const lines = (partialLine + value).split("\n");
    partialLine = lines.pop();
    const events = lines.filter((l) => l.startsWith("data: ")).map((l) => JSON.parse(l.slice(6)));
    if (events.length === 0) continue;
    recentEvents.unshift(...events.filter((e) => e.id).toReversed());
    recentEvents.length = Math.min(recentEvents.length, maxEvents);
    onEvents();
  }
}
