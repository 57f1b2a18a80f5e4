package record

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"volant/internal/source"
)

// Server is where records are sent to.
type Server struct {
	URL       string `json:"url"`
	TokenFile string `json:"token_file,omitempty"` // has what the server asks for
}

// Parse reads the address of a server.
func (s *Server) Parse(text string) error {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return fmt.Errorf("%q is not a server URL such as https://volant.example.com", text)
	case u.User != nil:
		return errors.New("the server URL must not contain a password: set report_token_file to a file that contains a token")
	}
	s.URL = strings.TrimSuffix(text, "/")
	return nil
}

// Refusal says why the server refuses a request. If it requires a token and none is set, the message
// says how to set one.
func (s *Server) Refusal(resp *http.Response, detail string) string {
	if redirection := Redirection(resp); redirection != "" {
		return redirection
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return Printable("the response (" + resp.Status + ") is not from Volant. Check the URL, and that no proxy asks for a login")
	}
	if resp.StatusCode == http.StatusUnauthorized && s.TokenFile == "" {
		return fmt.Sprintf("a token is required. Create one at %s/account, save it to a file, and set VOLANT_REPORT_TOKEN_FILE or report_token_file to that file", s.URL)
	}
	return strings.TrimSuffix(strings.TrimSpace(Printable("it responded with "+resp.Status+": "+detail)), ":")
}

const (
	sendWithin  = 20 * time.Second // one request
	maxSend     = 8 << 20          // bytes of one request
	maxReply    = 64 << 10
	unsentAfter = ".unsent" // follows the name of a record that the server has not whole
)

// errRefused means that the server has rejected the record permanently.
var errRefused = errors.New("the server rejected the record")

// Sender sends a record while it grows: whole segments, so that what the server has
// never changes. One goroutine uses it.
type Sender struct {
	dir    Dir
	id     string
	server Server
	sent   int64
	facts  []string // which the server has asked for, and not yet received
}

// SenderOf prepares the sending of a run's record. A marker file stays beside the record until the
// server has all of it.
func (d Dir) SenderOf(id string, server Server) (*Sender, error) {
	b, err := json.Marshal(server)
	if err == nil {
		err = os.WriteFile(d.Path(id)+unsentAfter, b, 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("queuing the record for upload: %w", err)
	}
	return &Sender{dir: d, id: id, server: server}, nil
}

// Unsent returns senders for the records that the server does not have completely, the latest first.
func (d Dir) Unsent() ([]*Sender, error) {
	ids, err := d.IDs()
	var out []*Sender
	for _, id := range ids {
		b, rerr := os.ReadFile(d.Path(id) + unsentAfter)
		if rerr != nil {
			continue
		}
		s := &Sender{dir: d, id: id}
		if json.Unmarshal(b, &s.server) == nil && s.server.URL != "" {
			out = append(out, s)
		}
	}
	return out, err
}

// ID is the run's name.
func (s *Sender) ID() string { return s.id }

// More sends what has come since the last call.
func (s *Sender) More(ctx context.Context) error {
	f, err := os.Open(s.dir.Path(s.id))
	if err != nil {
		return fmt.Errorf("sending a record: %w", err)
	}
	defer f.Close() //nolint:errcheck // only read
	st, err := f.Stat()
	if err != nil {
		return fmt.Errorf("sending a record: %w", err)
	}
	for back := 0; ; {
		end := s.sent
		for end < st.Size() && end-s.sent < maxSend {
			n, _, err := segmentAt(f, end, st.Size())
			if errors.Is(err, errTorn) {
				break
			}
			if err != nil {
				return err
			}
			end += n
		}
		if end == s.sent {
			return s.sendFacts(ctx)
		}
		body := make([]byte, end-s.sent)
		if _, err := f.ReadAt(body, s.sent); err != nil {
			return fmt.Errorf("sending a record: %w", err)
		}
		has, err := s.post(ctx, body)
		if err != nil {
			return err
		}
		if has < 0 || has > st.Size() {
			return fmt.Errorf("%w: it has a different record with this ID", errRefused)
		}
		if has <= s.sent { // once it may have lost some; a server that always says so keeps nothing
			if back++; back > 1 {
				return errors.New("the server did not store any of the record")
			}
		}
		s.sent = has
	}
}

// post sends the bytes from s.sent on, and returns how many the server then has. An unexpected count
// is not an error.
func (s *Sender) post(ctx context.Context, body []byte) (has int64, err error) {
	resp, err := s.request(ctx, fmt.Sprintf("/api/v1/records/%s?offset=%d", url.PathEscape(s.id), s.sent), body)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil {
		return 0, fmt.Errorf("sending a record: %w", err)
	}
	var reply struct {
		Size   *int64   `json:"size"`
		Facts  []string `json:"facts"` // which the server has not
		Error  string   `json:"error"`
		Detail string   `json:"detail"` // of problem+json
	}
	_ = json.Unmarshal(text, &reply) // what is missing is noticed below
	switch {
	case (resp.StatusCode == http.StatusOK || resp.StatusCode == http.StatusConflict) && reply.Size != nil:
		s.facts = append(s.facts, reply.Facts[:min(len(reply.Facts), maxFacts-len(s.facts))]...)
		return *reply.Size, nil
	case resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= 500:
		return 0, fmt.Errorf("the server responded with %s %s", Printable(resp.Status), Printable(clip(cmp.Or(reply.Detail, reply.Error))))
	}
	return 0, fmt.Errorf("%w: %s", errRefused, s.server.Refusal(resp, clip(cmp.Or(reply.Detail, reply.Error))))
}

// maxFacts is how many facts may wait to be sent.
const maxFacts = 100_000

// sendFacts sends the facts that the server has asked for. After an error, the rest stay due.
func (s *Sender) sendFacts(ctx context.Context) error {
	for len(s.facts) > 0 {
		if err := s.postFacts(ctx, s.facts[0]); err != nil {
			return err
		}
		s.facts = s.facts[1:]
	}
	return nil
}

// postFacts sends facts that the record names. Those that are not kept any more are left
// out.
func (s *Sender) postFacts(ctx context.Context, name string) error {
	if !factsForm.MatchString(name) {
		return nil
	}
	body, err := os.ReadFile(s.dir.factsPath(name))
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	resp, err := s.request(ctx, "/api/v1/facts/"+name, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close() //nolint:errcheck // not read
	if resp.StatusCode != http.StatusNoContent {
		return fmt.Errorf("the server did not store the facts of a host: %s", s.server.Refusal(resp, ""))
	}
	return nil
}

// request posts compressed bytes to a path of the server.
func (s *Sender) request(ctx context.Context, path string, body []byte) (*http.Response, error) {
	req, err := s.server.Request(ctx, http.MethodPost, path, "application/zstd", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := Call(req, sendWithin)
	if err != nil {
		return nil, fmt.Errorf("sending a record: %w", err)
	}
	return resp, nil
}

// Request makes a request to a path of the server, with the token that it asks for.
func (s *Server) Request(ctx context.Context, method, path, kind string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, s.URL+path, body)
	if err != nil {
		return nil, fmt.Errorf("contacting the server: %w", err)
	}
	req.Header.Set("Content-Type", kind)
	if s.TokenFile != "" {
		token, err := os.ReadFile(s.TokenFile)
		if err != nil {
			return nil, fmt.Errorf("reading the server token: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(source.UTF8(token))))
	}
	return req, nil
}

// Done notes that the server has the whole record.
func (s *Sender) Done() error {
	if err := os.Remove(s.dir.Path(s.id) + unsentAfter); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("marking the record as sent: %w", err)
	}
	return nil
}

const (
	sendEvery  = time.Second
	sendPause  = time.Minute // after an error, at most
	sendOthers = 20          // earlier records that a run sends along
)

// Run sends the record until ended is closed and the server has all of it, or ctx ends.
// Then it sends records of earlier runs. What the server does not take is kept for later.
func (s *Sender) Run(ctx context.Context, ended <-chan struct{}) error {
	pause := sendEvery
	for over := false; !over; {
		select {
		case <-ended:
			over = true
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		switch err := s.More(ctx); {
		case errors.Is(err, errRefused):
			return err
		case err != nil && over:
			return err
		case err != nil:
			pause = min(2*pause, sendPause)
		default:
			pause = sendEvery
		}
	}
	if err := s.Done(); err != nil {
		return err
	}
	others, err := s.dir.Unsent()
	for _, o := range others[:min(len(others), sendOthers)] {
		if o.id != s.id && o.ended() {
			if o.More(ctx) == nil {
				err = errors.Join(err, o.Done())
			}
		}
	}
	return err
}

// ended reports whether the run of the record has ended.
func (s *Sender) ended() bool {
	r, err := Open(s.dir.Path(s.id))
	if err != nil {
		return false
	}
	defer r.Close() //nolint:errcheck // only read
	return !r.Writing()
}
