package bootstrap

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/bootstrap/enrol"
	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/internal/shellscript"
	"volant/internal/throttle"
)

// cleanupTimeout bounds the wait for a transient agent to remove its files. It continues without
// the connection.
const cleanupTimeout = 3 * time.Second

// transientScript uploads and runs an agent that leaves no files.
//
//go:embed transient.sh
var transientScript string

// startPrivate uploads the agent into a directory for this run, and starts it on the same channel.
func (c *Client) startPrivate(ctx context.Context, bin Binary, p *probed, request []byte, info *AgentInfo) (io.ReadWriteCloser, error) {
	packing, body := bin.packedFor(p)
	unpack := strings.TrimSpace(packing) + " -dc"
	if !p.gzip {
		raw, err := bin.raw()
		if err != nil {
			return nil, hostError(KindUpload, err, "Unpacking the agent for %s: %v", p.goarch, err)
		}
		unpack, body = "cat", raw
	}
	script := strings.NewReplacer(
		"HOME_DIR", shlex.Quote(p.home), "RUN_NAME", agenthome.TransientPrefix+strings.ToLower(rand.Text()[:12]),
		"SHORT", short(bin), "DIGEST", bin.SHA256, "SIZE", strconv.Itoa(len(body)), "UNPACK", unpack,
	).Replace(shellscript.Line(transientScript))
	upload, cancel := throttle.WithTimeout(ctx, uploadWithin, context.DeadlineExceeded)
	defer cancel()
	st, err := c.stream(upload, script, body)
	if err != nil {
		return nil, err
	}
	if _, out, err := st.untilWithin(ctx, uploadWithin, "VOLANT-UPLOADED"); err != nil {
		_ = st.Close()
		return nil, cmp.Or(ctx.Err(), uploadError(out, bin, p), error(hostError(KindUpload, err, "Uploading the agent failed: %s", printed(out))))
	}
	_, _ = st.Write(append(request, '\n')) // a failure shows in the missing reply
	line, out, err := st.until(ctx, strings.TrimSpace(enrol.Mark))
	if err == nil {
		out.Stdout = []byte(line)
	}
	if err := c.accept(info, out); err != nil {
		_ = st.Close()
		return nil, err
	}
	info.Installed = true
	return &transientStream{stream: st}, nil
}

// transientStream is the stream of an agent that removes its files when its input ends.
type transientStream struct {
	*stream
	reading sync.Mutex
}

// Read implements io.Reader.
func (t *transientStream) Read(p []byte) (int, error) {
	t.reading.Lock()
	defer t.reading.Unlock()
	return t.stream.Read(p)
}

// Close waits for the agent to end, so that the host is clean when the run returns.
func (t *transientStream) Close() error {
	ended := make(chan struct{})
	go func() { // ends with the connection
		defer close(ended)
		_ = t.in.Close()
		_, _ = io.Copy(io.Discard, t)
	}()
	select {
	case <-ended:
	case <-time.After(cleanupTimeout):
	}
	return t.stream.Close()
}
