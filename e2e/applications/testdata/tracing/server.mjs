// Responds to every request with the spans that the SDK has exported so far.
import { exporter, http } from "./sdk.mjs";

http.createServer((_request, response) => {
  const spans = exporter.getFinishedSpans().map((span) => ({
    path: span.attributes["url.path"],
    trace: span.spanContext().traceId,
    parent: span.parentSpanContext?.spanId,
  }));
  response.end(JSON.stringify(spans));
}).listen(80);
