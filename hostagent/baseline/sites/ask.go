package sites

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	userAgent      = "volant-undo-check"
	maxSites       = 32
	maxHeaderBytes = 64 << 10
	answerWithin   = 3 * time.Second
	interval       = 2 * time.Second

	// recheckWithin is longer, so that a site that barely answered in time does not fail later.
	recheckWithin = 3 * answerWithin
)

// Answer is the HTTP status of a site, or 0 if it gave none.
type Answer struct {
	Site
	Status int
}

// Reason describes the answer of a site that fails.
func (a Answer) Reason() string {
	if a.Status == 0 {
		return "it gave no answer"
	}
	return fmt.Sprint("it answered HTTP ", a.Status)
}

// ask sends one request. A bare transport follows no redirect and uses no proxy.
func ask(ctx context.Context, s Site) (status int) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL(), nil)
	if err != nil {
		return 0
	}
	req.Header.Set("User-Agent", userAgent)
	req.Header.Set("Accept", "*/*")
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", s.socket())
		},
		TLSClientConfig:        &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // the peer is this host, and gets no secret
		TLSHandshakeTimeout:    recheckWithin,
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}
	response, err := transport.RoundTrip(req)
	if err != nil {
		return 0
	}
	_ = response.Body.Close() // only the status counts
	return response.StatusCode
}

func unanswered(list []Site) (answers []Answer) {
	for _, s := range list[:min(len(list), maxSites)] {
		answers = append(answers, Answer{Site: s})
	}
	return answers
}

// refresh asks all sites at once. One that does not answer keeps its last status.
func refresh(ctx context.Context, answers []Answer, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	var all sync.WaitGroup
	for i := range answers {
		all.Go(func() { // ends with ctx
			if status := ask(ctx, answers[i].Site); status != 0 {
				answers[i].Status = status
			}
		})
	}
	all.Wait()
}

// Working returns the sites that answer without a server error.
func Working(ctx context.Context, list []Site) (working []Site) {
	answers := unanswered(list)
	refresh(ctx, answers, answerWithin)
	for _, a := range answers {
		if a.Status != 0 && a.Status < http.StatusInternalServerError {
			working = append(working, a.Site)
		}
	}
	return working
}

// Check describes one examination of sites.
type Check struct {
	// Grace is how long a site may answer 500. GatewayGrace is how long it may answer
	// 502, 504 or nothing, as it does while its backend starts.
	Grace, GatewayGrace time.Duration
	// BackendStopped says that those answers are expected.
	BackendStopped bool
	// NoMaintenance makes 503 one of them. Some balancers without a backend answer that, but so do
	// maintenance pages.
	NoMaintenance bool
}

// Failing returns the sites that keep answering 500, 502, 504 or nothing.
func (c Check) Failing(ctx context.Context, list []Site) []Answer {
	began := time.Now()
	answers := unanswered(list)
	for {
		refresh(ctx, answers, recheckWithin)
		if ctx.Err() != nil {
			return nil
		}

		elapsed := time.Since(began)
		answers = slices.DeleteFunc(answers, c.passes)
		overdue := slices.ContainsFunc(answers, func(a Answer) bool {
			internal := a.Status == http.StatusInternalServerError
			return elapsed >= c.Grace && (internal || elapsed >= c.GatewayGrace)
		})
		if len(answers) == 0 || overdue {
			return answers
		}

		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(interval, c.Grace/4)):
		}
	}
}

func (c Check) passes(a Answer) bool {
	switch a.Status {
	case http.StatusServiceUnavailable:
		return c.BackendStopped || !c.NoMaintenance
	case 0, http.StatusBadGateway, http.StatusGatewayTimeout:
		return c.BackendStopped
	}
	return a.Status != http.StatusInternalServerError
}
