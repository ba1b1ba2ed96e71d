package healthprobe

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// maxStreamReply is how many bytes of a greeting or a reply are searched.
const maxStreamReply = 16 << 10

// Dialog holds the steps of a TCP or TLS probe after it has connected. Each is optional.
type Dialog struct {
	Greeting BodyMatch // awaited before sending
	Send     string
	Expect   BodyMatch
}

func (c Check) validateDialog() error {
	return errors.Join(c.Dialog.Greeting.validate(), c.Dialog.Expect.validate())
}

// probeStream connects, and runs the check's Dialog.
func (p *NetProber) probeStream(ctx context.Context, x *exchange) error {
	conn, err := p.open(ctx, x)
	if err != nil {
		return err
	}
	d := x.target.Check.Dialog
	x.phase = phaseBody
	if err := x.await(ctx, conn, "the greeting", d.Greeting); err != nil || x.reason != ReasonOK {
		return err
	}
	if d.Send != "" {
		x.request = []byte(d.Send)
		if _, err := io.WriteString(conn, x.target.Check.expand(d.Send)); err != nil {
			return err
		}
	}
	if err := x.await(ctx, conn, "the reply", d.Expect); err != nil {
		return err
	}
	if secure, ok := conn.(*tls.Conn); ok {
		return x.closeTLS(ctx, secure)
	}
	return nil
}

// await reads until the new data meets want, and sets the outcome. A reply has no known end, so a
// mismatch is certain only when the connection, the time or the size limit ends.
func (x *exchange) await(ctx context.Context, conn net.Conn, subject string, want BodyMatch) error {
	x.reason = ReasonOK
	if !want.isSet() {
		return nil
	}
	start, offset := time.Now(), len(x.body)
	limited, buf := io.LimitReader(conn, maxStreamReply), make([]byte, readBuffer)
	for {
		n, err := limited.Read(buf)
		x.body = append(x.body, buf[:n]...)
		if err != nil && (len(x.body) == offset || errors.Is(ctx.Err(), context.Canceled)) {
			return fmt.Errorf("waiting for %s: %w", subject, err)
		}
		x.phases.FirstByte = cmp.Or(x.phases.FirstByte, time.Since(start))
		mismatch := want.mismatchIn(subject, x.body[offset:])
		if mismatch == "" {
			return nil
		}
		if err != nil {
			x.reason, x.detail = ReasonBody, mismatch
			return nil //nolint:nilerr // the wrong data is the cause of the failure
		}
	}
}
