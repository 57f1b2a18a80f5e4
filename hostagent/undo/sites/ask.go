package sites

import (
	"context"
	"crypto/tls"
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
)

// Answer is the HTTP status of a site, or 0 if it gave none.
type Answer struct {
	Site
	Status int
}

// ask sends one request. A bare transport follows no redirect and uses no proxy.
func ask(ctx context.Context, s Site) (status int) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()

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
		TLSHandshakeTimeout:    answerWithin,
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
func refresh(ctx context.Context, answers []Answer) {
	var all sync.WaitGroup
	for i := range answers {
		all.Go(func() { // ends within answerWithin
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
	refresh(ctx, answers)
	for _, a := range answers {
		if a.Status != 0 && a.Status < http.StatusInternalServerError {
			working = append(working, a.Site)
		}
	}
	return working
}

// Check describes one examination of sites.
type Check struct {
	// Grace is how long a site may answer 500, or nothing. GatewayGrace is how long it may answer
	// 502 or 504, as it does while its backend starts.
	Grace, GatewayGrace time.Duration
	// BackendStopped says that 502 and 504 are expected.
	BackendStopped bool
}

// Failing returns the sites that keep answering 500, 502 or 504. A maintenance page has 503.
func (c Check) Failing(ctx context.Context, list []Site) []Answer {
	began := time.Now()
	answers := unanswered(list)
	for {
		refresh(ctx, answers)
		elapsed := time.Since(began)
		answers = slices.DeleteFunc(answers, func(a Answer) bool { return c.passes(a, elapsed) })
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

func (c Check) passes(a Answer, elapsed time.Duration) bool {
	switch a.Status {
	case 0:
		return elapsed >= c.Grace
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		return c.BackendStopped
	}
	return a.Status != http.StatusInternalServerError
}
