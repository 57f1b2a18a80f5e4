package callhome

import (
	"context"
	"time"

	"volant/hostagent/home"
	"volant/wire/outbound"
	"volant/wire/session"
)

// followProgress saves the progress of the host's jobs for `volant-agent join --wait`. It returns when the
// jobs, the connection or ctx end, or after the timeout.
func (c *Caller) followProgress(ctx context.Context, conn session.Conn, s home.Call, timeout time.Duration) {
	save := func(p outbound.Progress) {
		if err := home.ProgressFile.Save(c.Home, s.Relay, p); err != nil {
			c.Log.Warn("Cannot save the progress of the host's jobs", "err", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	stream, err := conn.OpenStream(ctx)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, stream.Reset)
	_, err = stream.Write([]byte{'\n'})
	for err == nil {
		var p outbound.Progress
		if err = outbound.Read(stream, &p); err == nil {
			save(p)
		}
		if p.Final() {
			return
		}
	}
	if ctx.Err() == nil {
		save(outbound.Progress{State: outbound.Pending, Why: "The connection was lost."})
	}
}
