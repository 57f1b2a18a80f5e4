// Package client calls /api/v2 of a server for the command line.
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
	"slices"
	"time"

	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/wire"
)

const (
	timeout     = 30 * time.Second // of one call
	maxResponse = 8 << 20
	maxLine     = 256 << 20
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

// Launch is a request to run a job.
type Launch struct {
	Project string            `json:"-"`
	Job     string            `json:"-"`
	Limit   string            `json:"limit,omitempty"`
	Check   bool              `json:"check,omitempty"`
	Plan    bool              `json:"plan,omitempty"`
	Prompts map[string]string `json:"answers,omitempty"`
	Reason  string            `json:"reason,omitempty"`
	Anyway  bool              `json:"force,omitempty"`

	*Command // only for the job adhoc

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
	Timeout    int    `json:"timeout_seconds,omitempty"`
	OneLine    bool   `json:"one_line,omitempty"`
}

// Request is the state of a launch.
type Request struct {
	ID int64 `json:"id"`
	RequestState

	Warnings []string `json:"warnings"`
}

// RequestState is the part of a request that changes until it starts.
type RequestState struct {
	Status   string                  `json:"status"`
	Run      string                  `json:"run_id"` // empty until it has started
	Error    string                  `json:"error"`
	Waits    string                  `json:"waiting_for"`     // why it has not started
	Pipeline string                  `json:"pipeline_status"` // once a pipeline has started
	Parent   int64                   `json:"pipeline_id"`     // the pipeline of which it is a stage
	PlanRun  string                  `json:"plan_run_id"`
	Content  struct{ Commit string } `json:"content"`
}

// Ended reports whether the request is known to be in a final state.
func (r *Request) Ended() bool {
	return !slices.Contains([]string{"", "awaiting_approval", "queued", "running"}, r.Status)
}

// Launch requests a run of a job, or an ad hoc command.
func (c *Client) Launch(ctx context.Context, l *Launch) (*Request, error) {
	path := JobPath(l.Project, l.Job) + "/launch"
	if l.Command != nil {
		path = "projects/" + url.PathEscape(l.Project) + "/adhoc"
	}
	r := &Request{}
	return r, c.Do(ctx, http.MethodPost, path, l, r)
}

// WarningError has the warnings because of which the server has requested nothing.
type WarningError string

func (e WarningError) Error() string { return string(e) }

// LaunchUnlessWarned is Launch, but returns a WarningError in place of a request with warnings.
func (c *Client) LaunchUnlessWarned(ctx context.Context, l *Launch) (*Request, error) {
	guarded := *l
	guarded.RefuseWarnings = true
	return c.Launch(ctx, &guarded)
}

// Request returns the current state of a request.
func (c *Client) Request(ctx context.Context, id int64) (*Request, error) {
	r := &Request{}
	return r, c.Get(ctx, fmt.Sprintf("requests/%d", id), r)
}

// Cancel cancels a request, and interrupts its run.
func (c *Client) Cancel(ctx context.Context, id int64) error {
	return c.Do(ctx, http.MethodPost, fmt.Sprintf("requests/%d/cancel", id), nil, nil)
}

// Approve approves a request, provided that it has this digest.
func (c *Client) Approve(ctx context.Context, id int64, digest, shown string) error {
	body := map[string]string{"digest": digest}
	if shown != "" { // the token of the preview that the user has seen
		body["shown"] = shown
	}
	return c.Do(ctx, http.MethodPost, fmt.Sprintf("requests/%d/approve", id), body, nil)
}

// Reject rejects a request. The reason may be empty.
func (c *Client) Reject(ctx context.Context, id int64, reason string) error {
	var body any
	if reason != "" {
		body = map[string]string{"reason": reason}
	}
	return c.Do(ctx, http.MethodPost, fmt.Sprintf("requests/%d/reject", id), body, nil)
}

// LaunchUpdate requests a job for the hosts that need an update, and decodes the request into out.
// fields are those of the operation launch-update.
func (c *Client) LaunchUpdate(ctx context.Context, project, job string, fields map[string]any, out any) error {
	return c.Do(ctx, http.MethodPost, JobPath(project, job)+"/updates/launch", fields, out)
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
	resp, err := c.send(ctx, http.MethodGet, v2+path, nil, 0)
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
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading the server's response: %w", err)
	}
	return nil
}

// Job is what a requester may choose for a job.
type Job struct {
	Prompts []struct{ Name, Type string } `json:"prompts"`
	Launch  struct {
		Ref         bool     `json:"ref"`
		Tags        bool     `json:"tags"`
		SkipTags    bool     `json:"skip_tags"`
		Verbosity   bool     `json:"verbosity"`
		Inventories []string `json:"inventories"`
	} `json:"launch"`
}

// PromptType returns the type of a prompt, or "" if the job has none with that name.
func (j *Job) PromptType(name string) string {
	for _, p := range j.Prompts {
		if p.Name == name {
			return p.Type
		}
	}
	return ""
}

// Job returns a job.
func (c *Client) Job(ctx context.Context, project, name string) (*Job, error) {
	j := &Job{}
	return j, c.Get(ctx, JobPath(project, name), j)
}

// callPath sends a request and decodes the response into out, unless that is nil.
func (c *Client) callPath(ctx context.Context, method, path string, body, out any) error {
	resp, err := c.send(ctx, method, path, body, cmp.Or(c.Timeout, timeout))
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

// fromVolant reports whether the API has made a response. A proxy's login page has status 200 too.
func fromVolant(resp *http.Response) bool { return resp.Header.Get(model.ReleaseHeader) != "" }

// send returns a successful response of the API, whose body the caller closes. limit is the timeout
// of record.Call.
func (c *Client) send(ctx context.Context, method, path string, body any, limit time.Duration) (*http.Response, error) {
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
	resp, err := record.Call(req, limit)
	if err != nil {
		return nil, unavailableError{fmt.Errorf("calling the server: %w", err)}
	}
	succeeded := resp.StatusCode < http.StatusMultipleChoices
	if succeeded && fromVolant(resp) {
		return resp, nil
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	if succeeded {
		return nil, &usererr.Error{Msg: fmt.Sprintf("The response of %s (%s) is not from Volant, because it lacks the header %s. "+
			"Check the URL, that no proxy asks for a login or removes the header, and that the server has the release %s.",
			c.URL, record.Printable(resp.Status), model.ReleaseHeader, wire.Number)}
	}
	var problem struct {
		Detail string
		Errors []struct{ Location, Message string }
	}
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxResponse)).Decode(&problem) // without it, the status is reported
	why := problem.Detail
	if resp.StatusCode == http.StatusPreconditionFailed && why != "" {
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
	case unauthorized || why == "" || record.Redirection(resp) != "":
		why = c.Refusal(resp, why)
	}
	message := "The server rejected the request: " + record.Printable(why)
	if problem.Detail != "" && mayLackOperation(resp) { // without a detail, a proxy has answered
		message += "\nThe server is older than this client, and may lack this operation or option. Upgrade the server to " + wire.Number + ", or use a client of its release."
	}
	err = &usererr.Error{Msg: message}
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		return nil, unavailableError{err}
	}
	return nil, err
}

// mayLackOperation reports whether an older server has refused a path, a method or a field.
func mayLackOperation(resp *http.Response) bool {
	unknown := []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusUnprocessableEntity}
	return slices.Contains(unknown, resp.StatusCode) && wire.OlderRelease(resp.Header.Get(model.ReleaseHeader), wire.Number)
}

const (
	// Polling slows down from minPoll to maxPoll, because a request can await approval for days,
	// and the server prepares its review for each response.
	minPoll = 100 * time.Millisecond
	maxPoll = time.Second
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
		time.Sleep(min(max(time.Since(since)/20, minPoll), maxPoll)) // the API does not announce changes of a request
		now, err := retryUnavailable(ctx, func() (*Request, error) { return c.Request(ctx, r.ID) })
		if err != nil {
			return "", fmt.Errorf("request %d may still run, but cannot be followed: %w", r.ID, err)
		}
		r.RequestState = now.RequestState // Ctrl-C reads the ID
		for _, warning := range now.Warnings {
			if !slices.Contains(r.Warnings, warning) && !now.Ended() { // as of drift that the plan has found
				r.Warnings = append(r.Warnings, warning)
				waiting("Warning: " + record.Printable(warning))
			}
		}
	}
	return r.Run, nil
}
