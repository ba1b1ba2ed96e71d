package llm

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

const (
	// attachmentTokens is the estimate for an image, a file or a recording. API Management
	// uses the same number for images.
	attachmentTokens = 1200
	// messageTokens is the cost of the markers around a chat message, and of those that
	// start the reply.
	messageTokens = 3
)

// OnlyCounts reports whether a URL path is that of an operation which counts the tokens of a
// prompt without running the model.
func OnlyCounts(path string) bool {
	switch path[strings.LastIndexAny(path, "/:")+1:] {
	case "count_tokens", "count-tokens", "countTokens", "input_tokens", "tokenize":
		// A backend might end the path at one of these characters.
		return !strings.ContainsAny(path, ";?#") && !strings.ContainsFunc(path, unicode.IsControl)
	}
	return false
}

// requestVisitor estimates the prompt of a request.
// It cannot see the earlier turns of a conversation that the provider has stored.
type requestVisitor struct {
	prompt     estimator
	other      estimator // strings outside the known members, which count if there is no known prompt
	binary     bool      // see isBinary
	maxOutput  int
	chat       bool
	stream     bool
	attachment bool // an attachment has begun, and is counted unless it is null
}

func inConversation(path []string) bool {
	switch path[0] {
	case "messages", "prompt", "suffix", "input", "instructions", "system", "contents", "systeminstruction", "system_instruction":
		return true
	}
	return false
}

// inSchema reports whether a value is part of a tool definition or an output format. The
// model sees the names of their properties too.
func inSchema(path []string) bool {
	return path[0] == "tools" || path[0] == "toolconfig" || path[0] == "functions" || path[0] == "response_format" || path[0] == "text"
}

func isAttachment(key string) bool {
	switch key {
	case "image_url", "video_url", "audio_url", "input_audio", "file_data", "file_id", "file_url", "source", "inlineData", "inline_data", "fileData":
		return true
	}
	return false
}

func (v *requestVisitor) key(path []string) {
	if len(path) == 1 { // servers written in Go ignore the case of keys
		path[0] = strings.ToLower(strings.ToUpper(path[0]))
	}
	switch key := path[len(path)-1]; {
	case inSchema(path) && len(path) > 1 && path[len(path)-2] == "properties":
		v.prompt.addTokens(2)
		for _, r := range key {
			v.prompt.add(r)
		}
	case !inConversation(path):
	case key == "role":
		v.chat = true
		v.prompt.addTokens(messageTokens)
	case isAttachment(key):
		v.attachment = true
	}
}

func (v *requestVisitor) text(path []string) *estimator {
	key := path[len(path)-1]
	opaque := key == "type" || key == "encrypted_content" || key == "signature" || slices.ContainsFunc(path, isAttachment)
	switch {
	case inSchema(path):
		return v.prompt.startString(false)
	case opaque:
	case inConversation(path):
		return v.prompt.startString(len(path) > 1 && !isText(key) && key != "output")
	case !v.binary && !isMetadata(key):
		return v.other.startString(true)
	}
	return nil
}

func (v *requestVisitor) value(path []string, value []byte, quoted bool) {
	switch {
	case quoted && v.attachment && slices.ContainsFunc(path, isAttachment):
		v.attachment = false
		v.prompt.addTokens(attachmentTokens)
	case quoted || len(path) > 1 || string(value) == "null":
	case path[0] == "stream":
		v.stream = string(value) == "true"
	case path[0] == "max_output_tokens":
		v.maxOutput = parseCount(string(value))
	case inConversation(path): // a prompt that consists of token numbers
		v.prompt.addTokens(1)
	}
}

func (*requestVisitor) endDocument() {}

func (v *requestVisitor) result() Usage {
	u := Usage{Prompt: cmp.Or(v.prompt.tokens(), v.other.tokens()), Stream: v.stream, MaxOutput: v.maxOutput}
	if v.chat {
		u.Prompt += messageTokens
	}
	return u
}
