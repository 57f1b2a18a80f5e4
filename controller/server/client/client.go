// Package client calls the API of a server for the command line. It sends a field that a
// released server lacks only if the user asks for it; such a server refuses the request.
//
// A [Client] requests runs and undos, follows their records, and acts on requests and pipelines. It
// reaches package api only over HTTP, and imports no package of the server but model.
package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/usererr"
)

const (
	timeout     = 30 * time.Second // of one call
	maxResponse = 8 << 20
	maxLine     = 256 << 20
	v1          = "/api/v1"
	v2          = "/api/v2/"
)

// Client calls one server.
type Client struct {
	record.Server
	Token   string        // of a login, in place of TokenFile
	Timeout time.Duration // of one call; 0 for the default

	cookies []*http.Cookie // of a session
}

var errTooLarge = fmt.Errorf("the server's response exceeds %d MiB", maxResponse>>20)

// withoutRedirects keeps the credentials of a login at their server. The default client passes
// them on to other ports, schemes and subdomains.
var withoutRedirects = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// Launch is a request to run a job.
type Launch struct {
	Project string            `json:"-"`
	Job     string            `json:"-"`
	Limit   string            `json:"limit,omitempty"`
	Check   bool              `json:"check,omitempty"`
	Plan    bool              `json:"plan,omitempty"`
	Prompts map[string]string `json:"answers,omitempty"`
	Reason  string            `json:"reason,omitempty"`
	Anyway  bool              `json:"anyway,omitempty"`
	Command *Command          `json:"command,omitempty"`

	Ref       string   `json:"ref,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	SkipTags  []string `json:"skip_tags,omitempty"`
	Verbosity int      `json:"verbosity,omitempty"`
	Inventory string   `json:"inventory,omitempty"`

	RefuseWarnings bool `json:"refuse_warnings,omitempty"` // see LaunchUnlessWarned
}

// Command is an ad hoc command.
type Command struct {
	Pattern    string `json:"pattern"`
	Module     string `json:"module,omitempty"`
	Args       string `json:"args,omitempty"`
	Become     bool   `json:"become,omitempty"`
	BecomeUser string `json:"become_user,omitempty"`
	Diff       bool   `json:"diff,omitempty"`
	Forks      int    `json:"forks,omitempty"`
	Timeout    int    `json:"timeout,omitempty"`
	OneLine    bool   `json:"one_line,omitempty"`
}

// Request is the state of a launch.
type Request struct {
	ID    int64  `json:"request"`
	State string `json:"state"`
	Run   string `json:"run"` // empty until it has started
	Error string `json:"error"`
	Waits string `json:"waits"` // why it has not started

	Warnings []string `json:"warnings"` // of a new request

	Pipeline string `json:"pipeline"` // its status, once a pipeline has started
	Spec     struct {
		Content struct{ Commit string }
		Options struct {
			Plan   *struct{ Run string }
			Parent *struct{}
		}
	} `json:"spec"`
}

// Ended reports whether the request is in a final state.
func (r *Request) Ended() bool {
	return r.State == "over" || r.State == "withdrawn" || r.State == "broken"
}

// Launch requests a run.
func (c *Client) Launch(ctx context.Context, l *Launch) (*Request, error) {
	r := &Request{}
	return r, c.call(ctx, http.MethodPost, "/jobs/"+url.PathEscape(l.Project)+"/"+url.PathEscape(l.Job)+"/runs", l, r)
}

// WarningError has the warnings because of which the server has requested nothing.
type WarningError string

func (e WarningError) Error() string { return string(e) }

// LaunchUnlessWarned is Launch, but returns a WarningError in place of a request with warnings.
// Servers of 0.4.0 and older have no warnings.
func (c *Client) LaunchUnlessWarned(ctx context.Context, l *Launch) (*Request, error) {
	guarded := *l
	guarded.RefuseWarnings = true
	r, err := c.Launch(ctx, &guarded)
	if err != nil && strings.Contains(err.Error(), "body.refuse_warnings: unexpected property") {
		return c.Launch(ctx, l)
	}
	return r, err
}

// Request returns the current state of a request.
func (c *Client) Request(ctx context.Context, id int64) (*Request, error) {
	r := &Request{}
	return r, c.call(ctx, http.MethodGet, fmt.Sprintf("/requests/%d", id), nil, r)
}

// Cancel cancels a request, and interrupts its run.
func (c *Client) Cancel(ctx context.Context, id int64) error {
	return c.call(ctx, http.MethodPost, fmt.Sprintf("/requests/%d/cancel", id), nil, nil)
}

// Approve approves a request, provided that it has this digest.
func (c *Client) Approve(ctx context.Context, id int64, digest string) error {
	return c.callPath(ctx, http.MethodPost, fmt.Sprintf("%srequests/%d/approve", v2, id), map[string]string{"digest": digest}, nil)
}

// Reject rejects a request. The reason may be empty.
func (c *Client) Reject(ctx context.Context, id int64, reason string) error {
	var body any
	if reason != "" {
		body = map[string]string{"reason": reason}
	}
	return c.callPath(ctx, http.MethodPost, fmt.Sprintf("%srequests/%d/reject", v2, id), body, nil)
}

// LaunchUpdate requests a job for the hosts that need an update, and decodes the request into out.
// fields are those of the operation launch-update.
func (c *Client) LaunchUpdate(ctx context.Context, project, job string, fields map[string]any, out any) error {
	return c.callPath(ctx, http.MethodPost, v2+JobPath(project, job)+"/updates/launch", fields, out)
}

// Get decodes what is at a path below /api/v2/ into out.
func (c *Client) Get(ctx context.Context, path string, out any) error {
	return c.callPath(ctx, http.MethodGet, v2+path, nil, out)
}

// Do calls an operation below /api/v2/. body and out may be nil.
func (c *Client) Do(ctx context.Context, method, path string, body, out any) error {
	return c.callPath(ctx, method, v2+path, body, out)
}

// Copy writes the text at a path below /api/v2/ to w. No write splits a character.
func (c *Client) Copy(ctx context.Context, path string, w io.Writer) error {
	resp, err := c.send(ctx, http.MethodGet, v2+path, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		if _, err := fmt.Fprintln(w, lines.Text()); err != nil {
			return err
		}
	}
	return lines.Err()
}

// Job describes a job. Older servers report neither prompt types nor launch options.
type Job struct {
	Project     string            `json:"project"`
	Name        string            `json:"job"`
	PromptTypes map[string]string `json:"prompt_types"`
	Launch      []string          `json:"launch"`
}

// Job returns a job, or nil if the server does not list it.
func (c *Client) Job(ctx context.Context, project, name string) (*Job, error) {
	var jobs []Job
	err := c.call(ctx, http.MethodGet, "/jobs", nil, &jobs)
	for _, j := range jobs {
		if j.Project == project && j.Name == name {
			return &j, err
		}
	}
	return nil, err
}

// call is callPath for version 1 of the API, which released servers have.
func (c *Client) call(ctx context.Context, method, path string, body, out any) error {
	return c.callPath(ctx, method, v1+path, body, out)
}

// callPath sends a request and decodes the response into out, unless that is nil.
func (c *Client) callPath(ctx context.Context, method, path string, body, out any) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, timeout))
	defer cancel()
	resp, err := c.send(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	if out == nil {
		return nil
	}
	err = json.NewDecoder(http.MaxBytesReader(nil, resp.Body, maxResponse)).Decode(out)
	if errors.As(err, new(*http.MaxBytesError)) {
		return errTooLarge
	}
	if err != nil {
		return fmt.Errorf("reading the server's response: %w", err)
	}
	return nil
}

// send returns a successful response, whose body the caller closes.
func (c *Client) send(ctx context.Context, method, path string, body any) (*http.Response, error) {
	var content io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(b)
	}
	req, err := c.Server.Request(ctx, method, path, "application/json", content)
	if err != nil {
		return nil, err
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	for _, cookie := range c.cookies {
		req.AddCookie(cookie)
	}
	sender := withoutRedirects
	if c.TokenFile != "" { // released commands follow redirects
		sender = http.DefaultClient
	}
	resp, err := sender.Do(req)
	if err != nil {
		return nil, unavailableError{fmt.Errorf("calling the server: %w", err)}
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return resp, nil
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	var problem struct {
		Detail string
		Errors []struct{ Location, Message string }
	}
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxResponse)).Decode(&problem) // without it, the status is reported
	why := problem.Detail
	if resp.StatusCode == http.StatusPreconditionFailed && why != "" && strings.HasSuffix(path, "/runs") {
		return nil, WarningError(record.Printable(why))
	}
	for _, e := range problem.Errors {
		why += "; " + e.Location + ": " + e.Message
	}
	switch unauthorized := resp.StatusCode == http.StatusUnauthorized; {
	case unauthorized && c.Token != "":
		why += " To use another token, run volant login " + c.URL
	case unauthorized && c.TokenFile == "":
		why = "a token is required. Run volant login " + c.URL + ", or set VOLANT_REPORT_TOKEN_FILE to a file with a token from " + c.URL + "/account"
	case unauthorized || why == "":
		why = c.Refusal(resp, why)
	}
	err = &usererr.Error{Msg: "The server rejected the request: " + record.Printable(why)}
	if resp.StatusCode >= http.StatusInternalServerError {
		return nil, unavailableError{err}
	}
	return nil, err
}

const (
	pollEvery = 100 * time.Millisecond
	// reportAfter is how long a request waits before the reason is reported.
	reportAfter = 500 * time.Millisecond
)

// Await waits until a request has started, updates r, and returns the ID of its run unless it is a
// pipeline. waiting gets a line for the user whenever the request waits for another reason.
func (c *Client) Await(ctx context.Context, r *Request, waiting func(text string)) (id string, err error) {
	reported, reason, since := "", "", time.Now()
	for r.Run == "" && r.Pipeline == "" {
		if r.Ended() {
			return "", &usererr.Error{Msg: "The server did not start the run. " + r.Error}
		}
		if r.Waits != reason {
			reason, since = r.Waits, time.Now()
		}
		if reason != "" && reason != reported && time.Since(since) >= reportAfter {
			reported = reason
			waiting(fmt.Sprintf("Waiting: %s %s/requests/%d", record.Printable(reason), c.URL, r.ID))
		}
		time.Sleep(pollEvery) // the API does not announce changes of a request
		now, err := retryUnavailable(ctx, func() (*Request, error) { return c.Request(ctx, r.ID) })
		if err != nil {
			return "", fmt.Errorf("request %d may still run, but cannot be followed: %w", r.ID, err)
		}
		r.State, r.Run, r.Error, r.Waits, r.Pipeline, r.Spec = now.State, now.Run, now.Error, now.Waits, now.Pipeline, now.Spec // Ctrl-C reads the ID
	}
	return r.Run, nil
}
