// Calls a gateway with the official OpenAI client until it is rejected, once for each API.
// It prints the tokens that remain after each call has been admitted.
import OpenAI from "openai";

const model = "mock";
const input = "one two three";
const messages = [{ role: "user", content: input }];
const calls = {
  chat: (c) => c.chat.completions.create({ model, messages }),
  usage: (c) => c.chat.completions.create({ model, messages, stream: true, stream_options: { include_usage: true } }),
  estimated: (c) => c.chat.completions.create({ model, messages, stream: true }),
  completions: (c) => c.completions.create({ model, prompt: input, stream: true }),
  responses: (c) => c.responses.create({ model, input, stream: true }),
  embeddings: (c) => c.embeddings.create({ model, input, encoding_format: "float" }),
};

for (const [name, call] of Object.entries(calls)) {
  const client = new OpenAI({ baseURL: process.argv[2], apiKey: "unused", maxRetries: 0, defaultHeaders: { "X-Team": name } });
  const results = [];
  try {
    while (results.length < 10) {
      const { data, response } = await call(client).withResponse();
      if (data[Symbol.asyncIterator]) {
        let text = "";
        for await (const event of data) {
          if (text === "") await fetch(process.argv[3]); // the mock waits until its first event has arrived
          text += event.delta ?? event.choices?.[0]?.delta?.content ?? event.choices?.[0]?.text ?? "";
        }
        if (text !== " word".repeat(20)) throw new Error(`${name}: received ${text}`);
      }
      results.push(response.headers.get("X-Left"));
    }
  } catch (error) {
    if (!(error instanceof OpenAI.RateLimitError && error.headers.get("Retry-After") > 0)) throw error;
    results.push(error.headers.get("Meridian-Reason"));
  }
  console.log(name, ...results);
}
