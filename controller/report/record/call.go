package record

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"volant/internal/wait"
)

const (
	// A request that gets the status 429 is sent at most maxAttempts times, and waits at most
	// maxBusyWait in all.
	maxAttempts = 10
	maxBusyWait = time.Minute
)

// Call sends a request that Server.Request has made. The caller closes the body of the response.
// timeout limits each attempt, with the reading of that body; 0 means no limit.
//
// It follows no redirect, which would turn an action into a GET that succeeds, or take the token
// elsewhere. It repeats a request only after the status 429, which says that nothing was done.
func Call(req *http.Request, timeout time.Duration) (*http.Response, error) {
	client := &http.Client{
		Timeout:       timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	var waited time.Duration
	for attempt := 1; ; attempt++ {
		resp, err := client.Do(req)
		if err != nil || resp.StatusCode != http.StatusTooManyRequests {
			return resp, err
		}
		pause := retryAfter(resp, attempt)
		if attempt == maxAttempts || pause > maxBusyWait-waited {
			return resp, nil
		}
		_ = resp.Body.Close() // not read
		if !wait.Sleep(req.Context(), pause) {
			return nil, fmt.Errorf("waiting after the status %d: %w", resp.StatusCode, req.Context().Err())
		}
		waited += pause

		req = req.Clone(req.Context())
		if req.GetBody != nil {
			if req.Body, err = req.GetBody(); err != nil {
				return nil, fmt.Errorf("repeating the request: %w", err)
			}
		}
	}
}

// retryAfter returns how long a response asks to wait. Without a valid header, the time doubles
// with each attempt.
func retryAfter(resp *http.Response, attempt int) time.Duration {
	header := resp.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return max(time.Until(at), time.Second) // the clocks may differ
	}
	return time.Second << (attempt - 1)
}

// Redirection describes a response that redirects. It returns "" for any other.
func Redirection(resp *http.Response) string {
	to, err := resp.Location()
	if resp.StatusCode/100 != 3 || err != nil {
		return ""
	}
	to.User, to.RawQuery, to.Fragment = nil, "", "" // those of a login page may have tokens
	return Printable(fmt.Sprintf("it responded with %s, a redirect to %s. Redirects are not followed, so use the final URL of the server",
		resp.Status, clip(to.String())))
}
