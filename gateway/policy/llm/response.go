package llm

import (
	"strconv"
	"strings"
)

// maxReported limits the numbers that a backend can report.
const maxReported = 1 << 30

// responseVisitor reads the usage from a response or from the events of a stream. Reported
// numbers are cumulative. Text that follows the last report is estimated.
type responseVisitor struct {
	prompt, completion, total int
	cacheWritten, cacheRead   int  // Anthropic reports these in addition to input_tokens
	includesCache             bool // prompt already includes the cached tokens
	unreported                estimator
	final                     bool // the last event has been read

	// These describe the current document.
	before    estimator // unreported at its start
	eventType string
	reports   bool // it reports the completion
}

func (*responseVisitor) key([]string) {}

func (v *responseVisitor) text(path []string) *estimator {
	switch path[len(path)-1] {
	case "content", "text", "delta", "arguments", "refusal", "reasoning", "reasoning_content", "thinking", "partial_json", "transcript":
		return &v.unreported
	}
	return nil
}

// inUsage reports whether a path is that of a member of the usage object. Objects of the
// same name elsewhere, such as in metadata or tool arguments, are controlled by the client.
func inUsage(path []string) bool {
	if path[0] == "response" || path[0] == "message" {
		path = path[1:]
	}
	return len(path) == 2 && (path[0] == "usage" || path[0] == "usageMetadata")
}

func (v *responseVisitor) value(path []string, value []byte, _ bool) {
	if len(path) == 1 && path[0] == "type" {
		v.eventType = string(value)
	}
	if !inUsage(path) {
		return
	}
	number, err := strconv.ParseFloat(string(value), 64)
	if valid := err == nil && number >= 1; !valid { // some servers send zeros until the end
		return
	}
	switch n := int(min(number, maxReported)); path[len(path)-1] {
	case "prompt_tokens", "promptTokenCount":
		v.prompt, v.includesCache = n, true
	case "input_tokens":
		v.prompt = n
	case "cache_creation_input_tokens":
		v.cacheWritten = n
	case "cache_read_input_tokens":
		v.cacheRead = n
	case "completion_tokens", "output_tokens", "candidatesTokenCount":
		v.completion, v.reports = n, true
	case "total_tokens", "totalTokenCount":
		v.total, v.reports = n, true
	}
}

func (v *responseVisitor) endDocument() {
	event, responsesAPI := strings.CutPrefix(v.eventType, "response.")
	switch {
	case v.reports:
		v.unreported = estimator{}
	case responsesAPI && (!strings.HasSuffix(event, ".delta") || strings.HasSuffix(event, "audio.delta")):
		v.unreported = v.before // the event repeats earlier text, or contains none
	}
	v.final = v.final || v.eventType == "response.completed" || v.eventType == "response.incomplete" || v.eventType == "message_stop"
	v.before, v.eventType, v.reports = v.unreported, "", false
}

func (v *responseVisitor) result() Usage {
	u := Usage{Prompt: v.prompt, Final: v.final}
	if !v.includesCache {
		u.Prompt = int(min(int64(v.prompt)+int64(v.cacheWritten)+int64(v.cacheRead), maxReported))
	}
	if u.Prompt == 0 {
		u.Prompt = max(v.total-v.completion, 0)
	}
	u.Completion = max(v.completion, v.total-u.Prompt)
	if !v.reports {
		u.Completion += v.unreported.tokens()
	}
	return u
}
