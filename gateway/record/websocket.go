package record

import (
	"net/http"
	"strings"
)

// SpellWebSocketHeaders renames headers such as Sec-Websocket-Key, which is Go's canonical
// form, to their spelling in RFC 6455. Header names are case-insensitive, but many
// embedded devices compare them exactly. Call it just before h is written, because
// Header.Get no longer finds these headers afterwards.
func SpellWebSocketHeaders(h http.Header) {
	for name, values := range h {
		if rest, ok := strings.CutPrefix(name, "Sec-Websocket-"); ok {
			delete(h, name)
			h["Sec-WebSocket-"+rest] = values
		}
	}
}
