// Package llm finds out how many tokens a call to a language model uses. Of this module,
// it imports only gateway/policy/coding.
//
// A Meter is given a copy of a request or response body as it passes through the gateway.
// It takes the usage that the model reports, and estimates from the text where there is
// none. It understands OpenAI's chat, completions, embeddings and Responses APIs,
// Anthropic's Messages API, Google's generateContent, Amazon Bedrock's Converse and
// InvokeModel with their streams, Cohere and Ollama. In other formats, it estimates all
// strings that are not metadata.
//
// Bodies can be endless streams, or contain strings of many megabytes, and encoding/json
// holds each value in memory. The package therefore has its own scanner, which uses a
// constant amount of memory and does not validate.
package llm
