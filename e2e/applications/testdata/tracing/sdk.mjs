// Sets up the SDK with its default sampler, which records a request unless its traceparent says "not sampled".
import { createRequire } from "node:module";
import { HttpInstrumentation } from "@opentelemetry/instrumentation-http";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";

export const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();
new HttpInstrumentation().setTracerProvider(provider);

// The instrumentation patches only modules that are loaded with require.
const require = createRequire(import.meta.url);
export const http = require("node:http");
export const https = require("node:https");
